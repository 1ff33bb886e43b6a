load("//testdata:topic.bzl", "topic_suite")

# Disks that were rolled back to an older state.
topic_suite()
