# The command line, and the commands that even the node of tools/run has. The other commands are declared here, and a
# program links either the two folders below or their stubs.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "commands",
    srcs = sources(),
    visibility = [
        "//node:__pkg__",
        "//node/commands:__subpackages__",
    ],
    deps = [
        "//common/base",
        "//common/json",
        "//common/process",
        "//common/process:cli_app",
        "//common/process:short_help",
        "//common/text",
        "//common/text:files",
        "//node/backup",
        "//node/flags",
        "//node/host",
        "//node/logging",
        "//node/logging:notice",
        "//node/net/hello",
        "//node/server",
        "//node/stdio",
        "//node/storage/files",
        "//protocol",
        "//protocol:codec",
        "//protocol:environment",
        "//protocol:fields",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)
