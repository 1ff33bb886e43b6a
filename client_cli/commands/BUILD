# One function for each command of the prompt.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "commands",
    srcs = sources(),
    compiled_in = "//client_cli/shell",
    visibility = [
        "//client_cli/local:__pkg__",
        "//client_cli/shell:__pkg__",
    ],
    deps = [
        "//client:core",
        "//client_cli/backup:backup_headers",
        "//client_cli/calls",
        "//client_cli/export",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/session",
        "//client_cli/terminal",
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/base:status_text",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)
