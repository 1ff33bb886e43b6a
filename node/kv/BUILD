# The state machine: it executes commands and returns results. It does not depend on Raft.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "moved")

package(default_visibility = ["//:node_users"])

# The files that mutants are made from.
exports_files(
    glob(["**/*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

cc_library(
    name = "command",
    srcs = ["commands/quote.cc"],
    hdrs = [
        "commands/quote.h",
        "snapshot/slice.h",
        "snapshot/state_part.h",
    ],
    deps = ["//protocol"],
)

# What the log, disks and messages carry.
cc_library(
    name = "command_bytes",
    srcs = ["commands/command_bytes.cc"],
    hdrs = [
        "commands/claims.h",
        "commands/command_bytes.h",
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
        "data/arena.cc",
        "data/block_pool.cc",
        "data/data.cc",
        "data/item.cc",
        "data/ordered_keys.cc",
        "data/sort_key.cc",
        "data/value_refs.cc",
    ],
    hdrs = [
        "data/arena.h",
        "data/block_pool.h",
        "data/data.h",
        "data/deadlines.h",
        "data/item.h",
        "data/ordered_keys.h",
        "data/pooled_set.h",
        "snapshot/run_both.h",
        "data/sort_key.h",
        "data/value_refs.h",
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
        "writers/kept_reads.cc",
        "writers/operation_hash.cc",
        "writers/outcomes.cc",
        "writers/result_hash.cc",
    ],
    hdrs = [
        "writers/kept_reads.h",
        "writers/operation_hash.h",
        "writers/outcomes.h",
        "writers/result_hash.h",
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
        "writers/fated.cc",
        "writers/writer_set.cc",
        "writers/writer_set_copy.cc",
        "writers/writers.cc",
    ],
    hdrs = [
        "writers/fated.h",
        "writers/writer_set.h",
        "writers/writers.h",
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
        "commands/limit_check.cc",
        "membership.cc",
        "snapshot/state_builder.cc",
        "snapshot/state_copy.cc",
        "state_machine.cc",
        "state_txn.cc",
        "state_versions.cc",
        "commands/txn_check.cc",
    ],
    hdrs = [
        "keyspace.h",
        "commands/limit_check.h",
        "membership.h",
        "snapshot/state_builder.h",
        "state_machine.h",
        "commands/txn_check.h",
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
