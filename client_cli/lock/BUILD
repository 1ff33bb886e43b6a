# `tidemark lock`, which runs a command while it holds a lock.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "lock",
    srcs = sources(),
    visibility = ["//client_cli:__pkg__"],
    deps = [
        "//client:core",
        "//client_cli/flags",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/remote",
        "//client_cli/session",
        "//client_cli/shell",
        "//client_cli/terminal",
        "//common/base",
        "//common/base:status_text",
        "//common/posix",
    ],
)
