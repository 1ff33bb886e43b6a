load("//testdata:topic.bzl", "topic_suite")

# Requests at nodes that do not lead: they are forwarded, repeated if need be, and executed once.
topic_suite()
