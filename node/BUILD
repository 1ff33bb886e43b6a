# The node: `bazel-bin/node/node`. It speaks Maelstrom's protocol on stdin and stdout.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("//:tools/bundle.bzl", "bundled_library")

cc_binary(
    name = "node",
    malloc = "//third_party:jemalloc",
    visibility = ["//visibility:public"],
    deps = [
        ":main",
        ":operator_commands",
        "//node/net:serve",
        "//packaging/glibc",
    ],
)

# The same without `serve` and the operator's commands, for tools/run and the transcripts in testdata. Its file is called `node`
# too, because its messages have that name.
cc_binary(
    name = "without_serve/node",
    srcs = ["without_serve.cc"],
    malloc = "//third_party:jemalloc",
    visibility = [
        "//client_cli:__pkg__",
        "//testdata:__subpackages__",
        "//tests:__subpackages__",
    ],
    deps = [":main"],
)

# The sources that include CLI11 are compiled together, because it takes the compiler several seconds each time.
bundled_library(
    name = "main",
    srcs = [
        "allocator.cc",
        "main.cc",
        "stdio_command.cc",
        "//node/backup:commands.cc",
    ],
    hdrs = [
        "allocator.h",
        "operator_commands.h",
        "stdio_command.h",
    ],
    deps = [
        "//common/base",
        "//common/process",
        "//common/process:cli_app",
        "//common/process:short_help",
        "//node/backup:commands",
        "//node/flags",
        "//node/host",
        "//node/logging",
        "//node/net:serve_command",
        "//node/raft:types",
        "//node/stdio",
        "//node/storage/files",
        "//protocol:codec",
        "//protocol:environment",
        "//third_party:absl",
        "//third_party:cli11",
    ],
    alwayslink = True,
)

bundled_library(
    name = "operator_commands",
    srcs = [
        "operator_commands.cc",
        "//node/credentials:commands.cc",
        "//node/inspect:commands.cc",
        "//node/upgrade:command.cc",
    ],
    hdrs = ["operator_commands.h"],
    visibility = ["//node/inspect:__pkg__"],
    deps = [
        "//common/process:cli_app",
        "//node/credentials",
        "//node/inspect:commands",
        "//node/storage/files",
        "//node/upgrade:command",
        "//third_party:cli11",
    ],
)
