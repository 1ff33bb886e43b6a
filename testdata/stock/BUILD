load("//testdata:topic.bzl", "topic_suite")

# --stock-replies: the replies that Maelstrom's own workloads get.
topic_suite()
