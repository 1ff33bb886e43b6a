load("//testdata:topic.bzl", "topic_suite")

# write, read, cas, delete and txn on one node and on three: their answers, and which keys and
# values are possible.
topic_suite()
