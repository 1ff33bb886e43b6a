# Converts directories of format 2: the subcommand upgrade. tests/released tries it on real ones.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//visibility:private"])

bundled_library(
    name = "upgrade",
    srcs = sources(),
    also_compiles = ["//node/inspect"],
    visibility = [
        "//node/commands/operator:__pkg__",
        "//node/inspect:__pkg__",
    ],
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

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":upgrade",
        "//third_party:gtest_main",
    ],
)
