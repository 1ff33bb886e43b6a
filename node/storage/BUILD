# The log, term and vote on disk. README.md describes the files.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "moved")

package(default_visibility = ["//visibility:private"])

# The files that mutants are made from.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "storage",
    srcs = [
        "early_apply.cc",
        "force_new_cluster.cc",
        "largest_entry.cc",
        "memory_storage.cc",
        "node_directory.cc",
        "node_storage.cc",
        "rolled_back.cc",
    ],
    hdrs = [
        "early_apply.h",
        "force_new_cluster.h",
        "largest_entry.h",
        "node_directory.h",
        "node_storage.h",
        "rolled_back.h",
    ],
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
        "//node/storage/snapshot",
        "//node/storage/wal",
        "//protocol",
        "//third_party:absl",
    ],
)

moved(programs = {
    "append_benchmark": "//bench/node:append_benchmark",
    "snapshot_benchmark": "//bench/node:snapshot_benchmark",
})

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
