load("//testdata:topic.bzl", "topic_suite")

# Reads that follow a write: each case of the decision table for ryw_read, without sessions (for
# those see testdata/sessions).
topic_suite()
