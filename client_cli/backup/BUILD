# Fetches, checks and rotates backups.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "backup",
    srcs = sources(),
    compiled_in = "//client_cli/shell",
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/commands:__pkg__",
    ],
    deps = [
        "//client:core",
        "//client_cli/calls",
        "//client_cli/flags",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/session",
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/json",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":backup",
        "//cluster",
        "//third_party:gtest_main",
    ],
)
