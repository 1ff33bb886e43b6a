# Reads exported keys, and imports them.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "export",
    srcs = sources(),
    compiled_in = "//client_cli/session",
    visibility = [
        "//client_cli/commands:__pkg__",
        "//client_cli/parse:__pkg__",
    ],
    deps = [
        "//client:core",
        "//client_cli/calls:calls_headers",
        "//client_cli/output",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/process",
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
        ":export",
        "//common/base",
        "//third_party:gtest_main",
    ],
)
