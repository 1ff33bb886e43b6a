# The client's command line.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "flags",
    srcs = sources(),
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/backup:__pkg__",
        "//client_cli/local:__pkg__",
        "//client_cli/lock:__pkg__",
        "//client_cli/remote:__pkg__",
        "//client_cli/shell:__pkg__",
    ],
    deps = [
        "//client",
        "//client:core",
        "//client_cli/output",
        "//client_cli/parse",
        "//common/base",
        "//common/base:status_text",
        "//common/net:address",
        "//common/posix",
        "//common/process",
        "//common/process:short_help",
        "//protocol",
        "//protocol:environment",
        "//third_party:cli11",
    ],
)
