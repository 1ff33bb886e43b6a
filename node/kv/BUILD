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

# What the log, disks and messages carry.
bundled_library(
    name = "command",
    srcs = [
        "commands/command_bytes.cc",
        "commands/quote.cc",
    ],
    hdrs = [
        "commands/claims.h",
        "commands/command_bytes.h",
        "commands/quote.h",
        "snapshot/slice.h",
        "snapshot/state_part.h",
    ],
    deps = [
        "//common/base",
        "//protocol",
        "//protocol:fields",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "kv",
    srcs = [
        "commands/limit_check.cc",
        "commands/txn_check.cc",
        "data/arena.cc",
        "data/block_pool.cc",
        "data/data.cc",
        "data/deadlines.cc",
        "data/item.cc",
        "data/item_pools.cc",
        "data/ordered_keys.cc",
        "data/sort_key.cc",
        "data/value_refs.cc",
        "history.cc",
        "keyspace.cc",
        "membership.cc",
        "snapshot/state_builder.cc",
        "snapshot/state_copy.cc",
        "state_machine.cc",
        "state_txn.cc",
        "state_versions.cc",
        "writers/fated.cc",
        "writers/kept_reads.cc",
        "writers/operation_hash.cc",
        "writers/outcomes.cc",
        "writers/result_hash.cc",
        "writers/surplus.cc",
        "writers/writer_set.cc",
        "writers/writer_set_copy.cc",
        "writers/writers.cc",
    ],
    hdrs = [
        "commands/limit_check.h",
        "commands/txn_check.h",
        "data/arena.h",
        "data/block_pool.h",
        "data/data.h",
        "data/deadlines.h",
        "data/item.h",
        "data/item_pools.h",
        "data/ordered_keys.h",
        "data/pooled_set.h",
        "data/sort_key.h",
        "data/value_refs.h",
        "hash.h",
        "history.h",
        "keyspace.h",
        "membership.h",
        "snapshot/run_both.h",
        "snapshot/state_builder.h",
        "state_machine.h",
        "writers/fated.h",
        "writers/kept_reads.h",
        "writers/operation_hash.h",
        "writers/outcomes.h",
        "writers/result_hash.h",
        "writers/surplus.h",
        "writers/writer_set.h",
        "writers/writers.h",
    ],
    deps = [
        ":command",
        "//common/base",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "reference_model",
    testonly = True,
    srcs = [
        "testing/command_generator.cc",
        "testing/reference_model.cc",
        "testing/reference_model_keys.cc",
    ],
    hdrs = [
        "testing/command_generator.h",
        "testing/reference_model.h",
    ],
    visibility = ["//visibility:private"],
    deps = [
        ":command",
        ":kv",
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
        ":kv",
        ":reference_model",
        ":store",
        ":txn_ops",
        "//common/base",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
