# The log, term and vote on disk. README.md describes the files.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//visibility:private"])

bundled_library(
    name = "storage",
    srcs = sources(),
    also_compiles = ["//node/storage/snapshot"],
    visibility = ["//:node_users"],
    deps = [
        "//common/base",
        "//common/process",
        "//node/kv",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/snapshot:snapshot_headers",
        "//node/storage/wal",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    shard_count = 4,
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":storage",
        "//common/base",
        "//common/testing:await",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//node/storage/testing:simulated_file_system",
        "//node/storage/testing:storage_testing",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
        "//third_party:xxhash",
    ],
)
