load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:harness_users"])

PATTERNS = sources([
    "script/fill_in.*",
    "script/pattern.*",
    "script/regex.*",
])

# The prompt's `record` needs these to escape values, and is built without the rest of the harness.
bundled_library(
    name = "patterns",
    srcs = PATTERNS,
    visibility = [
        "//:harness_users",
        "//client_cli:__subpackages__",
    ],
    deps = [
        "//common/base",
        "//common/json",
        "//third_party:absl",
    ],
)

# Reads, replays, reports, updates, reviews and shrinks transcripts.
bundled_library(
    name = "transcript",
    srcs = sources(exclude = PATTERNS),
    deps = [
        ":patterns",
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
