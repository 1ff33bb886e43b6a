load("//testdata:topic.bzl", "topic_suite")

# An example of each message and each reason. docs/protocol.md and docs/internals/messages.md show some:
# //tests/docs:protocol_test keeps those equal.
topic_suite()
