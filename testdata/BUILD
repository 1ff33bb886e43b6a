# Transcripts and other test data are in packages of their own, one for each topic.
TOPICS = [
    "bad_input",
    "bootstrap",
    "election",
    "expiry",
    "forwarding",
    "kv",
    "once",
    "partition",
    "peers",
    "protocol",
    "restart",
    "rolled_back",
    "ryw",
    "seed",
    "sessions",
    "status",
    "stock",
    "versions",
    "watching",
]

# The quick test: it builds only the node without `serve`, and the harness without the simulator and the model checker.
test_suite(
    name = "transcripts",
    tests = ["//testdata/%s:transcripts" % topic for topic in TOPICS],
)

filegroup(
    name = "transcripts_files",
    srcs = ["//testdata/%s:transcripts_files" % topic for topic in TOPICS],
    visibility = ["//tests:__subpackages__"],
)
