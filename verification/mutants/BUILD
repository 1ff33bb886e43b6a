# Planted bugs, each of which the tests must catch: see docs/internals/mutants.md.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_shell//shell:sh_binary.bzl", "sh_binary")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library", "sources")
load(":mutants.bzl", "mutant_tests", "switched_sources")

TABLES = glob(["*.toml"])

# The product's libraries that rows of the tables change. The libraries of an inner list are compiled together.
switched_sources(
    name = "switched",
    checks = "//verification/simulation:checks/README.md",
    invariants = "//node/raft:invariants.cc",
    libraries = [
        ["//common/json"],
        [
            "//node/disk_workers",
            "//node/host",
            "//node/recorder",
            "//node/stdio",
            "//node/wire:gateway",
        ],
        ["//node/kv"],
        ["//node/net/peers/links"],
        ["//node/raft"],
        ["//node/replica"],
        ["//node/server"],
        ["//node/storage"],
        [
            "//node/storage/wal",
            "//node/storage/files",
        ],
    ],
    tables = TABLES,
)

cc_library(
    name = "active",
    testonly = True,
    hdrs = ["active.h"],
)

# The tests that are run against mutants: the product's own, and some that exist only for this.
cc_library(
    name = "scripts",
    testonly = True,
    deps = [
        "//common/json:tests_lib",
        "//node/disk_workers:tests_lib",
        "//node/host:tests_lib",
        "//node/kv:tests_lib",
        "//node/raft:tests_lib",
        "//node/recorder:tests_lib",
        "//node/replica:tests_lib",
        "//node/server:tests_lib",
        "//node/stdio:tests_lib",
        "//node/storage:tests_lib",
        "//node/wire:tests_lib",
        "//node/wire/disk:tests_lib",
        "//node/wire/peer:tests_lib",
        "//protocol:tests_lib",
        "//verification/mutants/scripted:tests_lib",
        "//verification/restore:tests_lib",
    ],
)

cc_binary(
    name = "catch",
    testonly = True,
    deps = [":hunt"],
)

bundled_library(
    name = "hunt",
    testonly = True,
    srcs = sources(exclude = [
        "active.h",
        "rerun.cc",
    ]) + [":list.cc"],
    deps = [
        ":active",
        ":scripts",
        ":switched",
        "//common/base",
        "//harness/check:checkers",
        "//third_party:absl",
        "//third_party:cli11",
        "//third_party:gtest_main",
        "//verification/explore:explorer",
        "//verification/simulation",
        "//verification/simulation:campaign",
    ],
    alwayslink = True,
)

mutant_tests(
    name = "all_mutants",
    program = ":catch",
    shards = 4,
    tables = TABLES,
)

# Without a mutant, all scripts pass and seeds find nothing.
sh_test(
    name = "control_test",
    size = "medium",
    srcs = [":catch"],
    args = ["--control"],
    tags = ["full"],
)

# Does the steps of a recorded node again with a mutant of its state machine.
cc_binary(
    name = "rerun",
    testonly = True,
    srcs = [
        "mutant.h",
        "rerun.cc",
        ":list.cc",
    ],
    deps = [
        ":active",
        ":switched/node/kv",
        "//common/base",
        "//harness/recording",
        "//node/kv",
        "//node/storage/files",
        "//third_party:absl",
    ],
)

sh_test(
    name = "rerun_test",
    size = "small",
    srcs = ["rerun_test.sh"],
    data = [
        ":rerun",
        "//node",
    ],
    tags = ["full"],
)

sh_binary(
    name = "report",
    testonly = True,
    srcs = [":catch"],
    args = ["--report"],
)
