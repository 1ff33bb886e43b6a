# Renders replies as text, and prints them.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "output",
    srcs = sources(),
    compiled_in = "//client_cli/terminal",
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/backup:__pkg__",
        "//client_cli/calls:__pkg__",
        "//client_cli/commands:__pkg__",
        "//client_cli/export:__pkg__",
        "//client_cli/flags:__pkg__",
        "//client_cli/local:__pkg__",
        "//client_cli/lock:__pkg__",
        "//client_cli/parse:__pkg__",
        "//client_cli/session:__pkg__",
        "//client_cli/shell:__pkg__",
    ],
    deps = [
        "//client:core",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/posix",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//protocol:codec",
        "//protocol:fields",
        "//protocol/health",
        "//protocol/replica_tree",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":output",
        "//client:body",
        "//common/base",
        "//protocol",
        "//third_party:gtest_main",
    ],
)
