load("//testdata:topic.bzl", "topic_suite")

# The two samples from Tidemark's specification, word for word: first their input, then the expected
# output. Their reads wait for an index that this node does not have; the transcripts say so at
# their ends.
topic_suite()
