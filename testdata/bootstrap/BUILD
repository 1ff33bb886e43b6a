load("//testdata:topic.bzl", "topic_suite")

# How a cluster is bootstrapped: on demand, by every node, once.
topic_suite()
