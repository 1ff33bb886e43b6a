# Converts directories of format 2: the subcommand upgrade. testdata/released tests it on real ones.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//visibility:private"])

bundled_library(
    name = "upgrade",
    srcs = sources(exclude = ["command.*"]),
    also_compiles = ["//node/inspect"],
    visibility = ["//node/inspect:__pkg__"],
    deps = [
        "//common/base",
        "//common/text",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//node/storage/wal",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)

# //node compiles it together with its other sources that include CLI11.
exports_files(
    ["command.cc"],
    visibility = ["//node:__pkg__"],
)

cc_library(
    name = "command",
    hdrs = ["command.h"],
    visibility = ["//node:__pkg__"],
    deps = [
        ":upgrade",
        "//common/base",
        "//common/process",
        "//common/text",
        "//node/host",
        "//node/inspect:commands",
        "//node/storage/files",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":upgrade",
        "//third_party:gtest_main",
    ],
)
