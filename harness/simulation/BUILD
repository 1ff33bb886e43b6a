load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//harness:__subpackages__"])

# What docs/new_case_test.py adds cases to.
filegroup(
    name = "sources",
    srcs = glob([
        "*.cc",
        "*.h",
    ]),
    visibility = ["//docs:__pkg__"],
)

bundled_library(
    name = "simulation",
    srcs = [
        "answers.cc",
        "bandwidth.cc",
        "clients.cc",
        "connections.cc",
        "directed.cc",
        "direction.cc",
        "disk_faults.cc",
        "fates.cc",
        "faults.cc",
        "healing.cc",
        "histories.cc",
        "holds.cc",
        "interruptions.cc",
        "landmarks.cc",
        "machines.cc",
        "members.cc",
        "message_group.cc",
        "message_kind.cc",
        "mix.cc",
        "moves.cc",
        "network.cc",
        "observe.cc",
        "odd_state.cc",
        "onlooker.cc",
        "operators.cc",
        "plan.cc",
        "program_calls.cc",
        "programs.cc",
        "reached.cc",
        "recovery.cc",
        "replaced.cc",
        "requests.cc",
        "rewinds.cc",
        "rolled_back.cc",
        "second_cluster.cc",
        "simulate.cc",
        "simulated_disk.cc",
        "simulation.cc",
        "slowness.cc",
        "statuses.cc",
        "themes.cc",
        "tokens.cc",
    ],
    hdrs = [
        "bandwidth.h",
        "call.h",
        "chance.h",
        "clients.h",
        "clock.h",
        "connections.h",
        "direction.h",
        "event_queue.h",
        "holds.h",
        "landmarks.h",
        "machine.h",
        "message_group.h",
        "message_kind.h",
        "mix.h",
        "network.h",
        "onlooker.h",
        "plan.h",
        "program_counters.h",
        "programs.h",
        "reached.h",
        "recorder.h",
        "settings.h",
        "simulated_disk.h",
        "simulation.h",
        "slots.h",
        "themes.h",
        "units.h",
    ],
    deps = [
        "//client:core",
        "//harness/check:checkers",
        "//harness/check:history",
        "//harness/check/log",
        "//node/base",
        "//node/events",
        "//node/host",
        "//node/host:start",
        "//node/kv",
        "//node/net/links",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage:force_new_cluster",
        "//node/storage:largest_entry",
        "//node/storage/snapshot:work",
        "//node/storage/testing:simulated_file_system",
        "//node/wire:gateway",
        "//node/wire/client",
        "//node/wire/json",
        "//node/wire/peer",
        "//node/wire/peer:frame",
        "//third_party:absl",
    ],
)

# The parts of `harness simulate`: runs many seeds in many processes, and reduces failing ones.
bundled_library(
    name = "campaign",
    srcs = [
        "expected.cc",
        "fault_names.cc",
        "futures.cc",
        "isolated.cc",
        "landscape.cc",
        "minimise.cc",
        "ranges.cc",
        "repeat.cc",
        "reseeds.cc",
        "result_line.cc",
        "transcript.cc",
    ],
    hdrs = [
        "fault_names.h",
        "futures.h",
        "isolated.h",
        "landscape.h",
        "minimise.h",
        "ranges.h",
        "repeat.h",
        "reseeds.h",
        "result_line.h",
        "transcript.h",
    ],
    deps = [
        ":simulation",
        "//harness/check:checkers",
        "//harness/check:history",
        "//harness/check/formats:jsonl",
        "//harness/recording:request_line",
        "//node/base",
        "//node/kv:command",
        "//node/process:program",
        "//node/raft",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/client",
        "//node/wire/json",
        "//node/wire/peer",
        "//third_party:absl",
    ],
)

# Run it with: bazel run --config=opt //harness/simulation:speed
cc_binary(
    name = "speed",
    srcs = ["speed.cc"],
    deps = [
        ":campaign",
        ":simulation",
    ],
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
    tags = ["long"],
    deps = [
        ":campaign",
        ":simulation",
    ],
)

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
        "//node/base",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/server/testing:cluster",
        "//third_party:absl",
    ],
)

# Run it with: bazel run --config=opt //harness/simulation:waited
cc_binary(
    name = "waited",
    testonly = True,
    srcs = ["waited.cc"],
    deps = [":waits"],
)

cc_library(
    name = "leader_kills",
    testonly = True,
    srcs = ["leader_kills.cc"],
    hdrs = ["leader_kills.h"],
    deps = [
        ":simulation",
        "//harness/check/log",
        "//node/base",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/server/testing:cluster",
        "//third_party:absl",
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
    deps = [":leader_kills"],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":campaign",
        ":simulation",
        ":waits",
        "//harness/check:history",
        "//harness/check:testing",
        "//node/base",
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
