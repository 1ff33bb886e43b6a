load("//testdata:topic.bzl", "topic_suite")

# What a node may do after a restart, with its disk or without.
topic_suite()
