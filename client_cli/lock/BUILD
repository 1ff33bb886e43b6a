# `tidemark lock`, which runs a command while it holds a lock.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "lock",
    srcs = sources(),
    compiled_in = "//client_cli/shell",
    visibility = ["//client_cli:__pkg__"],
    deps = [
        "//client:core",
        "//client_cli/flags",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/remote:remote_headers",
        "//client_cli/session",
        "//client_cli/shell:shell_headers",
        "//client_cli/terminal",
        "//common/base",
        "//common/base:status_text",
        "//common/posix",
    ],
)
