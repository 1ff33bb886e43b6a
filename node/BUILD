# The node: `bazel-bin/node/node`. It speaks Maelstrom's protocol on stdin and stdout.

cc_binary(
    name = "node",
    srcs = ["main.cc"],
    malloc = "//third_party:jemalloc",
    visibility = ["//visibility:public"],
    deps = [
        "//common/base",
        "//common/process:names",
        "//common/process:program",
        "//common/process:standard_streams",
        "//node/backup:commands",
        "//node/credentials",
        "//node/flags",
        "//node/host:start",
        "//node/inspect:commands",
        "//node/log",
        "//node/net:serve",
        "//node/raft:types",
        "//node/stdio",
        "//node/stdio:auto_directory",
        "//node/storage/files",
        "//node/upgrade:command",
        "//protocol:codec",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)
