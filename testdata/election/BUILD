load("//testdata:topic.bzl", "topic_suite")

# Which node may lead, and how followers handle a leader's messages.
topic_suite()
