# Runs a session from its first command to its last.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "shell",
    srcs = sources(),
    also_compiles = [
        "//client_cli/backup",
        "//client_cli/commands",
        "//client_cli/local",
        "//client_cli/lock",
        "//client_cli/record",
        "//client_cli/remote",
    ],
    visibility = [
        "//client_cli/backup:__pkg__",
        "//client_cli/commands:__pkg__",
        "//client_cli/local:__pkg__",
        "//client_cli/lock:__pkg__",
        "//client_cli/record:__pkg__",
        "//client_cli/remote:__pkg__",
    ],
    deps = [
        "//client",
        "//client:core",
        "//client_cli/calls",
        "//client_cli/commands:commands_headers",
        "//client_cli/flags",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/session",
        "//client_cli/terminal",
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/text",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":shell",
        "//client:core",
        "//common/base",
        "//third_party:gtest_main",
    ],
)
