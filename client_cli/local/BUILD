# A session with a cluster that the client starts itself.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "local",
    srcs = sources(),
    compiled_in = "//client_cli/shell",
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/calls:__pkg__",
    ],
    deps = [
        "//client:core",
        "//client_cli/calls",
        "//client_cli/commands:commands_headers",
        "//client_cli/flags",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/record:record_headers",
        "//client_cli/shell:shell_headers",
        "//client_cli/terminal",
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":local",
        "//common/base",
        "//third_party:gtest_main",
    ],
)
