# The node: `bazel-bin/node/node`. It speaks Maelstrom's protocol on stdin and stdout.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")

cc_binary(
    name = "node",
    malloc = "//third_party:jemalloc",
    visibility = ["//visibility:public"],
    deps = [
        ":main",
        "//node/commands/network",
        "//node/commands/operator",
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
    deps = [
        ":main",
        "//node/commands",
        "//node/host",
    ],
)

cc_library(
    name = "main",
    srcs = ["main.cc"],
    deps = [
        "//common/process",
        "//node/commands",
    ],
    alwayslink = True,
)
