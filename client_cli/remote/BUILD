# A session with a running cluster.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "remote",
    srcs = sources(),
    compiled_in = "//client_cli/shell",
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/lock:__pkg__",
    ],
    deps = [
        "//client",
        "//client:core",
        "//client_cli/calls",
        "//client_cli/flags",
        "//client_cli/parse",
        "//client_cli/shell:shell_headers",
        "//client_cli/terminal",
        "//common/base",
        "//common/base:status_text",
        "//common/net:clock",
        "//common/net:connection",
        "//common/text",
        "//protocol",
        "//third_party:absl",
    ],
)
