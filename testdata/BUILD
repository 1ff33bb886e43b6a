load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/python_test.bzl", "python_test")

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
    visibility = ["//tests/harness:__pkg__"],
)

PROGRAMS = [
    "//harness:without_verification/harness",
    "//node:without_serve/node",
]

# Replays the transcripts once more, by the rules of `serve`. The test lists the exceptions.
python_test(
    name = "serve_rules_test",
    args = ["$(location %s)" % program for program in PROGRAMS],
    data = PROGRAMS + [":transcripts_files"],
)

cc_test(
    name = "covered_test",
    size = "small",
    srcs = ["covered_test.cc"],
    data = [":transcripts_files"],
    deps = [
        "//common/base",
        "//common/json",
        "//common/text:files",
        "//harness/transcript",
        "//node/wire/testing:vocabulary",
        "//third_party:gtest_main",
    ],
)
