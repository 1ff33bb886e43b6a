load("//testdata:topic.bzl", "topic_suite")

# The versions of keys, and writes that depend on them.
topic_suite()
