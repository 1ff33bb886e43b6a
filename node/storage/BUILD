# The log, term and vote on disk. README.md describes the files.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:private"])

# The files that mutants are made from.
exports_files(
    glob(["*.cc"]),
    visibility = ["//harness/mutants:__pkg__"],
)

# docs/new_case_test.py adds new cases to these files.
filegroup(
    name = "sources",
    srcs = glob([
        "*.cc",
        "*.h",
    ]),
    visibility = ["//docs:__pkg__"],
)

bundled_library(
    name = "storage",
    srcs = [
        "memory_storage.cc",
        "node_directory.cc",
        "node_storage.cc",
    ],
    hdrs = [
        "node_directory.h",
        "node_storage.h",
    ],
    visibility = [
        "//harness:__subpackages__",
        "//node:__subpackages__",
    ],
    deps = [
        "//node/base",
        "//node/kv",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/log",
        "//node/storage/log:format",
        "//node/storage/snapshot:files",
        "//node/storage/snapshot:format",
        "//third_party:absl",
    ],
)

cc_library(
    name = "storage_testing",
    testonly = True,
    hdrs = ["storage_testing.h"],
    visibility = [
        "//harness/mutants:__pkg__",
        "//node/storage:__pkg__",
    ],
    deps = [
        ":storage",
        "//node/kv",
        "//node/kv:command",
        "//node/kv:command_bytes",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/testing:simulated_file_system",
        "//node/wire/disk:binary",
        "//node/wire/disk:state_codec",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)

# Measured with: bazel run --config=opt //node/storage:append_benchmark
cc_binary(
    name = "append_benchmark",
    testonly = True,
    srcs = ["append_benchmark.cc"],
    deps = [
        ":storage",
        ":storage_testing",
        "//node/base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "rolled_back",
    srcs = ["rolled_back.cc"],
    hdrs = ["rolled_back.h"],
    visibility = [
        "//harness/mutants:__pkg__",
        "//node:__subpackages__",
    ],
    deps = [
        ":storage",
        "//node/base",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

cc_library(
    name = "largest_entry",
    srcs = ["largest_entry.cc"],
    hdrs = ["largest_entry.h"],
    visibility = [
        "//harness/simulation:__pkg__",
        "//node:__subpackages__",
    ],
    deps = [
        ":storage",
        "//node/base",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

cc_library(
    name = "force_new_cluster",
    srcs = ["force_new_cluster.cc"],
    hdrs = ["force_new_cluster.h"],
    visibility = [
        "//harness:__subpackages__",
        "//node:__subpackages__",
    ],
    deps = [
        ":largest_entry",
        ":storage",
        "//node/base",
        "//node/raft",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

# bazel run --config=opt //node/storage:snapshot_benchmark -- DIR
cc_binary(
    name = "snapshot_benchmark",
    testonly = True,
    srcs = ["snapshot_benchmark.cc"],
    deps = [
        "//node/base",
        "//node/kv",
        "//node/kv:command",
        "//node/storage/files",
        "//node/storage/snapshot:files",
        "//node/wire/disk:state_codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    shard_count = 4,
    visibility = ["//harness/mutants:__pkg__"],
    deps = [
        ":force_new_cluster",
        ":largest_entry",
        ":storage",
        ":storage_testing",
        "//node/base",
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
        "//node/wire/disk:state_codec",
        "//third_party:absl",
        "//third_party:gtest_main",
        "//third_party:xxhash",
    ],
)
