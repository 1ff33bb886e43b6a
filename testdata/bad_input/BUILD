load("//testdata:topic.bzl", "topic_suite")

# How a node handles invalid input: the text of each error, and silence where no sender can be
# answered.
topic_suite()
