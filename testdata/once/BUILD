load("//testdata:topic.bzl", "topic_suite")

# Writes under an id of the client, and the fates of writes.
topic_suite()
