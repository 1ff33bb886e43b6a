load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:__subpackages__"])

cc_binary(
    name = "harness",
    srcs = ["main.cc"],
    data = ["//node"],  # the default node for replays
    visibility = ["//visibility:public"],
    deps = [
        ":commands",
        "//packaging/glibc",
        "//verification/commands",
    ],
)

# The harness without `simulate`, `explore` and a default node, for the transcripts in testdata. The binary is also
# called `harness`, because its messages use that name.
cc_binary(
    name = "without_verification/harness",
    visibility = [
        "//testdata:__subpackages__",
        "//tests/transcripts:__pkg__",
    ],
    deps = [":without_verification_main"],
)

cc_library(
    name = "without_verification_main",
    srcs = ["without_verification.cc"],
    visibility = ["//client_cli:__subpackages__"],
    deps = [":commands"],
    alwayslink = True,
)

bundled_library(
    name = "commands",
    srcs = sources(exclude = [
        "main.cc",
        "without_verification.cc",
    ]),
    visibility = ["//verification/commands:__pkg__"],
    deps = [
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/process:cli_app",
        "//common/process:counts",
        "//common/process:interrupt",
        "//common/process:short_help",
        "//common/text",
        "//common/text:files",
        "//common/text:spelling",
        "//harness/check:checkers",
        "//harness/check/formats",
        "//harness/recording",
        "//harness/report",
        "//harness/run",
        "//harness/transcript",
        "//node/storage/files",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_test(
    name = "check_command_test",
    size = "small",
    srcs = ["check_command_test.cc"],
    data = ["//testdata/histories"],
    deps = [
        ":commands",
        "//third_party:cli11",
        "//third_party:gtest_main",
    ],
)
