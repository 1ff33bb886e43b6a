# Examines the directories of nodes that are stopped: the subcommands check and dump.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//visibility:private"])

bundled_library(
    name = "inspect",
    srcs = sources(),
    compiled_in = "//node/upgrade",
    visibility = ["//node/commands/operator:__pkg__"],
    deps = [
        "//common/base",
        "//common/json",
        "//common/process",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//node/wire/disk",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":inspect",
        "//common/json",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/testing:simulated_file_system",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
