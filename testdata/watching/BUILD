load("//testdata:topic.bzl", "topic_suite")

# Scans, changes and bounded staleness (docs/watching.md).
topic_suite()
