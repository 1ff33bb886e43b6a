load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:harness_users"])

# Reads, replays, reports, updates, reviews and shrinks transcripts.
bundled_library(
    name = "transcript",
    srcs = sources(),
    deps = [
        "//cluster",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/posix",
        "//common/process",
        "//common/process:interrupt",
        "//common/text",
        "//common/text:files",
        "//common/text:spelling",
        "//harness/check:checkers",
        "//harness/workload",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

cc_library(
    name = "replay_fixture",
    testonly = True,
    hdrs = ["testing/replay_fixture.h"],
    visibility = ["//visibility:private"],
    deps = [
        ":transcript",
        "//cluster",
        "//cluster/testing:fake_node_path",
        "//common/text:files",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":replay_fixture",
        ":transcript",
        "//cluster",
        "//cluster/testing:fake_node_path",
        "//common/base:status_text",
        "//common/json",
        "//common/text:files",
        "//common/text/testing:saved_forms",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
