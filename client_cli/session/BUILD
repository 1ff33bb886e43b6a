# Sends a session's reads and writes with its index, and prints their replies.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "session",
    srcs = sources(),
    also_compiles = [
        "//client_cli/calls",
        "//client_cli/export",
    ],
    visibility = [
        "//client_cli/backup:__pkg__",
        "//client_cli/calls:__pkg__",
        "//client_cli/commands:__pkg__",
        "//client_cli/export:__pkg__",
        "//client_cli/lock:__pkg__",
        "//client_cli/shell:__pkg__",
    ],
    deps = [
        "//client:core",
        "//client_cli/calls:calls_headers",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/terminal",
        "//common/base",
        "//common/base:status_text",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":session",
        "//client:body",
        "//client:core",
        "//cluster",
        "//common/base",
        "//common/testing:await",
        "//third_party:gtest_main",
    ],
)
