# The state machine: it executes commands and returns results. It does not depend on Raft.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

COMMAND = sources([
    "commands/command_rules.h",
    "commands/command_bytes.*",
    "commands/abbreviate.*",
    "snapshot/snapshot_slice.h",
    "snapshot/state_part.h",
])

# What the log, disks and messages carry.
bundled_library(
    name = "command",
    srcs = COMMAND,
    deps = [
        "//common/base",
        "//protocol",
        "//protocol:fields",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "kv",
    srcs = sources(exclude = COMMAND),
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
    srcs = sources([
        "testing/command_generator.*",
        "testing/reference_model*",
    ]),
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
