load("//testdata:topic.bzl", "topic_suite")

# Keys that expire through the ticks of the leader.
topic_suite()
