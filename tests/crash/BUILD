# Tests real nodes on real disks that crash, fail and fill up.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")
load("//:tools/python_test.bzl", "python_test")

package(default_visibility = ["//visibility:private"])

bundled_library(
    name = "crash",
    srcs = sources(exclude = [
        "failing_calls.cc",
        "held_load.cc",
    ]),
    deps = [
        "//cluster",
        "//common/base",
        "//common/json",
        "//third_party:absl",
    ],
)

# bazel run //tests/crash:kill_test -- --cycles=100000
cc_library(
    name = "kill",
    testonly = True,
    srcs = ["kill_test.cc"],
    deps = [
        ":crash",
        "//cluster",
        "//cluster:node_program",
        "//common/process:flags",
        "//third_party:absl",
    ],
    alwayslink = True,
)

cc_test(
    name = "kill_test",
    size = "medium",
    args = ["--cycles=50"],
    data = ["//node"],
    deps = [":kill"],
)

cc_test(
    name = "kill_full_test",
    size = "large",
    args = ["--cycles=1000"],
    data = ["//node"],
    tags = ["full"],
    deps = [":kill"],
)

cc_library(
    name = "eio",
    testonly = True,
    srcs = ["eio_test.cc"],
    deps = [
        ":crash",
        "//cluster",
        "//cluster:node_program",
        "//common/process:flags",
        "//third_party:absl",
    ],
    alwayslink = True,
)

cc_test(
    name = "eio_test",
    size = "medium",
    args = ["--window=8"],
    data = ["//node"],
    tags = ["extended"],
    deps = [":eio"],
)

cc_test(
    name = "eio_one_by_one_test",
    size = "medium",
    args = [
        "--window=1",
        "--step=10",
    ],
    data = ["//node"],
    tags = ["slow"],
    deps = [":eio"],
)

# Sends one request at a time, so that every operation has a sync of its own that can fail.
cc_test(
    name = "eio_full_test",
    size = "large",
    args = ["--window=1"],
    data = ["//node"],
    tags = ["full"],
    deps = [":eio"],
)

cc_test(
    name = "enospc_test",
    size = "medium",
    srcs = ["enospc_test.cc"],
    data = ["//node"],
    tags = ["slow"],
    deps = [
        ":crash",
        "//cluster",
        "//cluster:node_program",
        "//common/process:flags",
        "//third_party:absl",
    ],
)

cc_binary(
    name = "failing_calls.so",
    srcs = ["failing_calls.cc"],
    linkopts = ["-ldl"],
    linkshared = True,
)

[python_test(
    name = name,
    size = size,
    src = "failing_calls_test.py",
    args = args,
    data = [
        ":failing_calls.so",
        "//client_cli",
        "//node",
    ],
    tags = [
        tag,
        "no-sanitizers",
    ],
) for name, size, tag, args in [
    (
        "failing_calls_test",
        "large",
        "slow",
        ["--per-kind=2"],
    ),
    ("failing_calls_full_test", "enormous", "full", []),
]]

cc_binary(
    name = "held_load.so",
    srcs = ["held_load.cc"],
    linkshared = True,
)

[python_test(
    name = name,
    size = "large",
    src = "load_in_place_test.py",
    args = args,
    data = [
        ":held_load.so",
        "//client_cli",
        "//node",
    ],
    tags = [
        tag,
        "no-sanitizers",
    ],
) for name, tag, args in [
    (
        "load_in_place_test",
        "slow",
        ["LoadInPlace.test_a_node_recovers_all_keys_if_the_snapshot_is_damaged_during_the_load"],
    ),
    ("load_in_place_full_test", "full", []),
]]

python_test(
    name = "full_disk_time_test",
    size = "small",
    data = [
        "//common/testing:idle_clock",
        "//node",
    ],
    tags = [
        "external",  # it may have been skipped
        "no-sanitizers",
        "slow",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = ["//node"],
    exclude = [
        "eio_test.cc",
        "enospc_test.cc",
        "kill_test.cc",
    ],
    deps = [
        ":crash",
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/json",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
