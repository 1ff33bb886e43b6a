# The log, term and vote on disk. README.md describes the files.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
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
        "memory_storage.cc",
        "node_directory.cc",
        "node_storage.cc",
    ],
    hdrs = [
        "early_apply.h",
        "node_directory.h",
        "node_storage.h",
    ],
    visibility = ["//:node_users"],
    deps = [
        "//common/base",
        "//common/process:names",
        "//node/kv",
        "//node/kv:command_bytes",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/snapshot:files",
        "//node/storage/snapshot:format",
        "//node/storage/wal",
        "//node/storage/wal:format",
        "//protocol",
        "//third_party:absl",
    ],
)

cc_library(
    name = "rolled_back",
    srcs = ["rolled_back.cc"],
    hdrs = ["rolled_back.h"],
    visibility = ["//:node_users"],
    deps = [
        ":storage",
        "//common/base",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

cc_library(
    name = "largest_entry",
    srcs = ["largest_entry.cc"],
    hdrs = ["largest_entry.h"],
    visibility = ["//:node_users"],
    deps = [
        ":storage",
        "//common/base",
        "//node/raft:types",
        "//node/server:interface",
        "//protocol",
        "//third_party:absl",
    ],
)

cc_library(
    name = "force_new_cluster",
    srcs = ["force_new_cluster.cc"],
    hdrs = ["force_new_cluster.h"],
    visibility = ["//:node_users"],
    deps = [
        ":largest_entry",
        ":storage",
        "//common/base",
        "//node/raft",
        "//node/raft:types",
        "//node/server:interface",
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
        ":force_new_cluster",
        ":largest_entry",
        ":storage",
        "//common/base",
        "//common/testing:await",
        "//node/kv",
        "//node/kv:command",
        "//node/kv:command_bytes",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/snapshot:files",
        "//node/storage/snapshot:format",
        "//node/storage/snapshot:work",
        "//node/storage/testing:simulated_file_system",
        "//node/storage/testing:storage_testing",
        "//node/wire/disk:state_codec",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
        "//third_party:xxhash",
    ],
)
