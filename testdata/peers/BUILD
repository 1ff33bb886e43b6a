load("//testdata:topic.bzl", "topic_suite")

# Messages between nodes that no other topic shows: //tests/transcripts:covered_test finds those that are missing.
topic_suite()
