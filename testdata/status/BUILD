load("//testdata:topic.bzl", "topic_suite")

# status and echo.
topic_suite()
