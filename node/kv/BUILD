# The state machine: it executes commands and returns results. It does not depend on Raft.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "moved")

package(default_visibility = ["//:node_users"])

# The files that mutants are made from.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

cc_library(
    name = "command",
    srcs = ["quote.cc"],
    hdrs = [
        "quote.h",
        "slice.h",
        "state_part.h",
    ],
    deps = ["//protocol"],
)

# What the log, disks and messages carry.
cc_library(
    name = "command_bytes",
    srcs = ["command_bytes.cc"],
    hdrs = [
        "claims.h",
        "command_bytes.h",
    ],
    deps = [
        ":command",
        "//common/base",
        "//common/base:bytes",
        "//protocol",
        "//protocol:fields",
        "//third_party:absl",
    ],
)

cc_library(
    name = "hash",
    hdrs = ["hash.h"],
    visibility = ["//visibility:private"],
    deps = ["//common/base"],
)

cc_library(
    name = "history",
    srcs = ["history.cc"],
    hdrs = ["history.h"],
    deps = [
        ":command",
        ":hash",
        "//common/base",
        "//protocol",
    ],
)

bundled_library(
    name = "data",
    srcs = [
        "arena.cc",
        "block_pool.cc",
        "data.cc",
        "item.cc",
        "ordered_keys.cc",
        "sort_key.cc",
        "value_refs.cc",
    ],
    hdrs = [
        "arena.h",
        "block_pool.h",
        "data.h",
        "deadlines.h",
        "item.h",
        "ordered_keys.h",
        "pooled_set.h",
        "run_both.h",
        "sort_key.h",
        "value_refs.h",
    ],
    visibility = ["//visibility:private"],
    deps = [
        ":command",
        ":hash",
        "//common/base",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "outcomes",
    srcs = [
        "kept_reads.cc",
        "operation_hash.cc",
        "outcomes.cc",
        "result_hash.cc",
    ],
    hdrs = [
        "kept_reads.h",
        "operation_hash.h",
        "outcomes.h",
        "result_hash.h",
    ],
    visibility = ["//visibility:private"],
    deps = [
        ":command",
        ":hash",
        "//common/base",
        "//protocol",
    ],
)

bundled_library(
    name = "writers",
    srcs = [
        "fated.cc",
        "writer_set.cc",
        "writer_set_copy.cc",
        "writers.cc",
    ],
    hdrs = [
        "fated.h",
        "writer_set.h",
        "writers.h",
    ],
    visibility = ["//visibility:private"],
    deps = [
        ":command",
        ":hash",
        ":outcomes",
        "//common/base",
        "//protocol",
    ],
)

bundled_library(
    name = "kv",
    srcs = [
        "keyspace.cc",
        "limit_check.cc",
        "membership.cc",
        "state_builder.cc",
        "state_copy.cc",
        "state_machine.cc",
        "state_txn.cc",
        "state_versions.cc",
        "txn_check.cc",
    ],
    hdrs = [
        "keyspace.h",
        "limit_check.h",
        "membership.h",
        "state_builder.h",
        "state_machine.h",
        "txn_check.h",
    ],
    deps = [
        ":command",
        ":data",
        ":hash",
        ":history",
        ":outcomes",
        ":writers",
        "//common/base",
        "//protocol",
        "//third_party:absl",
    ],
)

cc_library(
    name = "reference_model",
    testonly = True,
    srcs = [
        "testing/reference_model.cc",
        "testing/reference_model_keys.cc",
    ],
    hdrs = ["testing/reference_model.h"],
    visibility = ["//visibility:private"],
    deps = [
        ":command",
        ":outcomes",
        ":writers",
        "//common/base",
        "//protocol",
    ],
)

cc_library(
    name = "command_generator",
    testonly = True,
    srcs = ["testing/command_generator.cc"],
    hdrs = ["testing/command_generator.h"],
    visibility = ["//visibility:private"],
    deps = [
        ":command",
        ":writers",
        "//common/base",
        "//protocol",
    ],
)

cc_library(
    name = "store",
    testonly = True,
    hdrs = ["testing/store.h"],
    deps = [
        ":kv",
        "//common/base",
        "//protocol",
    ],
)

cc_library(
    name = "txn_ops",
    testonly = True,
    hdrs = ["testing/txn_ops.h"],
    visibility = ["//visibility:private"],
    deps = [
        ":command",
        "//protocol",
    ],
)

moved(programs = {
    "state_machine_benchmark": "//bench/node:state_machine_benchmark",
})

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":command",
        ":command_bytes",
        ":command_generator",
        ":data",
        ":hash",
        ":history",
        ":kv",
        ":outcomes",
        ":reference_model",
        ":store",
        ":txn_ops",
        ":writers",
        "//common/base",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
