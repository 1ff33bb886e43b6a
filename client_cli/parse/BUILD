# Parses lines into commands, and completes them. It does no I/O.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "parse",
    srcs = sources(),
    compiled_in = "//client_cli/terminal",
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/backup:__pkg__",
        "//client_cli/calls:__pkg__",
        "//client_cli/commands:__pkg__",
        "//client_cli/flags:__pkg__",
        "//client_cli/local:__pkg__",
        "//client_cli/lock:__pkg__",
        "//client_cli/remote:__pkg__",
        "//client_cli/session:__pkg__",
        "//client_cli/shell:__pkg__",
        "//client_cli/terminal:__pkg__",
    ],
    deps = [
        "//client:core",
        "//client_cli/output:output_headers",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:address",
        "//common/process",
        "//common/text",
        "//common/text:spelling",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":parse",
        "//client:core",
        "//client/testing:fake_endpoints",
        "//client_cli/export",
        "//common/base",
        "//common/base:status_text",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
