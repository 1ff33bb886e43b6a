load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = [
    "//:verification_users",
])

# The mutation tests read the names of the simulator's checks from this file.
exports_files(
    ["checks/README.md"],
    visibility = ["//verification/mutants:__pkg__"],
)

CAMPAIGN = sources(
    [
        "campaign/**",
        "faults/fault_names.*",
        "transcript.*",
    ],
    exclude = [
        "campaign/*coverage_points.*",
        "campaign/coverage_observer.*",
        "campaign/run_coverage.*",
    ],
)

STEADY = sources(
    ["steady/**"],
    exclude = ["steady/steady_seeds.cc"],
)

bundled_library(
    name = "simulation",
    srcs = sources(exclude = CAMPAIGN + STEADY + [
        "leader_kills.*",
        "seeds.cc",
        "steady/steady_seeds.cc",
        "waits.*",
    ]),
    deps = [
        "//client:core",
        "//common/base",
        "//common/json",
        "//harness/check:checkers",
        "//node/flags",
        "//node/host",
        "//node/kv",
        "//node/log_messages",
        "//node/net/peers/links",
        "//node/raft",
        "//node/raft:types",
        "//node/replica",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/snapshot",
        "//node/storage/testing:simulated_file_system",
        "//node/wire:gateway",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
        "//verification/safety",
    ],
)

# The parts of `harness simulate`: runs many seeds in many processes, and reduces failing ones.
bundled_library(
    name = "campaign",
    srcs = CAMPAIGN,
    deps = [
        ":simulation",
        "//common/base",
        "//common/json",
        "//common/process",
        "//common/text:files",
        "//harness/check:checkers",
        "//harness/check/formats",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

# Runs in which the load goes on after a fault: `harness simulate --steady`.
bundled_library(
    name = "steady",
    srcs = STEADY,
    deps = [
        ":campaign",
        ":simulation",
        "//common/base",
        "//common/process",
        "//harness/check:checkers",
        "//node/flags",
        "//node/host",
        "//node/kv",
        "//node/log_messages",
        "//node/net/peers/links",
        "//node/replica",
        "//node/server",
        "//node/server:interface",
        "//protocol",
        "//third_party:absl",
    ],
)

# Runs five seeds of each shape (steady/scenario.h). Up to two of the five simulate a mix of applications.
cc_test(
    name = "steady_seeds_test",
    size = "medium",
    srcs = ["steady/steady_seeds.cc"],
    args = ["40"],
    deps = [":steady"],
)

# 200 seeds of a simulated minute each; every shard takes a quarter of them.
cc_test(
    name = "seeds_test",
    size = "medium",
    srcs = ["seeds.cc"],
    args = [
        "200",
        "60",
    ],
    shard_count = 4,
    tags = ["slow"],
    deps = [
        ":campaign",
        ":simulation",
    ],
)

# Rare runs: too large a batch at an empty node, a scan at an empty node, a watcher in a forced cluster, a read that waits in vain, long forwarded writes on a slow link.
[sh_test(
    name = "seed_%d_test" % seed,
    size = "small",
    srcs = ["seed_test.sh"],
    args = [str(seed)],
    data = ["//harness"],
) for seed in [
    743,
    3389,
    7740,
    10506,
    17540,
]]

# 2,000 other seeds: bazel test --config=full
cc_test(
    name = "many_seeds_test",
    size = "large",
    srcs = ["seeds.cc"],
    args = [
        "2000",
        "60",
        "1000",
    ],
    shard_count = 8,
    tags = ["full"],
    deps = [
        ":campaign",
        ":simulation",
    ],
)

cc_library(
    name = "waits",
    testonly = True,
    srcs = ["waits.cc"],
    hdrs = ["waits.h"],
    deps = [
        "//common/base",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/server/testing:cluster",
        "//third_party:absl",
    ],
)

cc_library(
    name = "leader_kills",
    testonly = True,
    srcs = ["leader_kills.cc"],
    hdrs = ["leader_kills.h"],
    deps = [
        ":simulation",
        "//common/base",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/server/testing:cluster",
        "//third_party:absl",
        "//verification/safety",
    ],
)

cc_test(
    name = "leader_kills_test",
    size = "small",
    srcs = ["leader_kills_test.cc"],
    args = ["3000"],
    deps = [":leader_kills"],
)

# 100,000 writes under some 250 leaders: bazel test --config=full
cc_test(
    name = "many_leader_kills_test",
    size = "large",
    srcs = ["leader_kills_test.cc"],
    args = ["100000"],
    tags = ["full"],
    visibility = [
        "//:verification_users",
    ],
    deps = [":leader_kills"],
)

bundled_tests(
    name = "tests",
    size = "medium",
    exclude = ["leader_kills_test.cc"],
    deps = [
        ":campaign",
        ":simulation",
        ":steady",
        ":waits",
        "//common/base",
        "//harness/check:checkers",
        "//harness/check:testing",
        "//node/flags",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/server/testing:cluster",
        "//node/server/testing:sessions",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
