load("//testdata:topic.bzl", "topic_suite")

# What a session promises: how it is judged and by whom, how it proves entries, and when a read
# waits or asks the leader.
topic_suite()
