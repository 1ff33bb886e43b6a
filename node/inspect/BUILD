# Examines the directories of nodes that are stopped: the subcommands check and dump.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//visibility:private"])

bundled_library(
    name = "inspect",
    srcs = sources(exclude = [
        "commands.*",
        "exit_status.h",
    ]),
    compiled_in = "//node/upgrade",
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

# //node compiles it together with its other sources that include CLI11.
exports_files(
    ["commands.cc"],
    visibility = ["//node:__pkg__"],
)

cc_library(
    name = "commands",
    hdrs = ["commands.h"],
    visibility = [
        "//node:__pkg__",
        "//node/upgrade:__pkg__",
    ],
    deps = [
        ":exit_status",
        ":inspect",
        "//common/base",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//node/storage/files",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_library(
    name = "exit_status",
    hdrs = ["exit_status.h"],
    visibility = ["//node/backup:__pkg__"],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":commands",
        ":inspect",
        "//common/json",
        "//node:operator_commands",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/testing:simulated_file_system",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
        "//third_party:gtest_main",
    ],
)
