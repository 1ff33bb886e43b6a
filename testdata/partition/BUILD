load("//testdata:topic.bzl", "topic_suite")

# Networks that are partitioned or cut in one direction, and what recovers when they heal.
topic_suite()
