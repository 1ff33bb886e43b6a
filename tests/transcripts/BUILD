# Tests of the golden transcripts as a whole.

load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/python_test.bzl", "python_test")

PROGRAMS = [
    "//harness:without_verification/harness",
    "//node:without_serve/node",
]

# Replays the transcripts once more, by the rules of `serve`. The test lists the exceptions.
python_test(
    name = "serve_rules_test",
    args = ["$(location %s)" % program for program in PROGRAMS],
    data = PROGRAMS + ["//testdata:transcripts_files"],
)

cc_test(
    name = "covered_test",
    size = "small",
    srcs = ["covered_test.cc"],
    data = ["//testdata:transcripts_files"],
    deps = [
        "//common/base",
        "//common/json",
        "//common/text:files",
        "//harness/transcript",
        "//node/wire/testing:vocabulary",
        "//third_party:gtest_main",
    ],
)
