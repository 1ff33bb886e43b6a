# Reads input from a terminal or a script, and handles signals.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "terminal",
    srcs = sources(),
    also_compiles = [
        "//client_cli/output",
        "//client_cli/parse",
    ],
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/calls:__pkg__",
        "//client_cli/commands:__pkg__",
        "//client_cli/local:__pkg__",
        "//client_cli/lock:__pkg__",
        "//client_cli/output:__pkg__",
        "//client_cli/parse:__pkg__",
        "//client_cli/remote:__pkg__",
        "//client_cli/session:__pkg__",
        "//client_cli/shell:__pkg__",
    ],
    deps = [
        "//client_cli/parse:parse_headers",
        "//common/base",
        "//common/base:status_text",
        "//common/posix",
        "//common/process:interrupt",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//third_party:absl",
        "//third_party:libedit",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":terminal",
        "//cluster",
        "//common/base",
        "//common/base:status_text",
        "//common/process:interrupt",
        "//third_party:gtest_main",
    ],
)
