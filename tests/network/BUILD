# Real nodes that talk over TCP.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_shell//shell:sh_binary.bzl", "sh_binary")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")
load("//:tools/python_test.bzl", "python_test")

package(default_visibility = ["//visibility:private"])

sh_test(
    name = "certs_test",
    size = "small",
    srcs = ["certs_test.sh"],
    data = ["//:tools/certs"],
)

sh_test(
    name = "misuse_test",
    size = "medium",
    srcs = ["misuse_test.sh"],
    data = [
        "//:tools/certs",
        "//:tools/token",
        "//client_cli",
        "//common/testing:certificates.sh",
        "//node",
    ],
    tags = ["extended"],
)

bundled_library(
    name = "recorded_clients",
    testonly = True,
    srcs = sources(exclude = [
        "fill.*",
        "lasting_leader.h",
        "members_run.cc",
        "partition_run.cc",
        "latency_distribution.h",
    ]),
    deps = [
        "//client",
        "//common/base",
        "//common/net:connection",
        "//harness/check:checkers",
    ],
)

cc_binary(
    name = "partition_run",
    testonly = True,
    srcs = ["partition_run.cc"],
    deps = [
        ":recorded_clients",
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/net:connection",
        "//common/process:flags",
        "//third_party:absl",
    ],
)

# With namespaces and nftables where the system has them. Longer: see the file.
sh_test(
    name = "partition_test",
    size = "medium",
    srcs = ["partition_test.sh"],
    data = [
        ":partition_run",
        "//node",
    ],
    tags = [
        "external",  # it may have been skipped
        "slow",
    ],
)

python_test(
    name = "names_test",
    data = [
        "//:tools/certs",
        "//client:example",
        "//client_cli",
        "//node",
    ],
    tags = ["slow"],
)

python_test(
    name = "one_name_test",
    data = [
        "//client/testing:counter_user",
        "//client_cli:without_harness",
        "//clients:files",
        "//cluster:loopback.py",
        "//node",
    ],
    needs = [],
    tags = [
        "external",  # a part may have been skipped
        "slow",
    ],
)

python_test(
    name = "long_log_test",
    data = [
        "//cluster:loopback.py",
        "//node",
    ],
    tags = ["slow"],
)

[python_test(
    name = name,
    size = "large" if tag == "full" else "medium",
    timeout = "long",
    src = src,
    args = args.split(" ") if args else [],
    data = [
        "resident.py",
        "//:tools/certs",
        "//client_cli",
        "//cluster:loopback.py",
        "//node",
    ],
    tags = [
        "no-sanitizers",
        tag,
    ],
) for name, src, tag, args in [
    ("connection_memory_test", "connection_memory_test.py", "slow", ""),
    ("crowds_test", "crowds_test.py", "slow", "Crowds.test_watchers_keep_out_only_other_watchers"),
    ("crowds_full_test", "crowds_test.py", "full", ""),
    ("memory_test", "memory_test.py", "slow", "Memory.test_growing_values Memory.test_megabyte_values"),
    ("memory_full_test", "memory_test.py", "full", ""),
    ("full_nodes_test", "full_nodes_test.py", "slow", "--tls 53"),
    ("full_nodes_full_test", "full_nodes_test.py", "full", "--voters=3 --noise --phases=6 1 2 3"),
]]

python_test(
    name = "resilience_test",
    data = [
        "//cluster:loopback.py",
        "//node",
    ],
)

python_test(
    name = "serve_inputs_test",
    size = "medium",
    data = [
        "//cluster:loopback.py",
        "//node",
        "//tests/released:nodes.py",
    ],
    tags = ["slow"],
)

python_test(
    name = "stop_time_test",
    size = "small",
    data = [
        "//cluster:loopback.py",
        "//common/testing:idle_clock",
        "//node",
    ],
    imports = [
        "cluster",
        "common/testing",
    ],
    tags = ["no-sanitizers"],
)

python_test(
    name = "slow_link_test",
    data = [
        "//:tools/certs",
        "//node",
    ],
    tags = ["full"],
)

PROGRAMS = [
    "//client_cli",
    "//cluster:loopback.py",
    "//harness",
    "//node",
]

sh_binary(
    name = "replicas_run",
    srcs = ["replicas_run.py"],
    data = PROGRAMS + [
        "balancer.py",
        "replicas_day.py",
    ],
)

# The share of reads that copies serve depends on the machine's load, so only a long run judges it.
python_test(
    name = "replicas_test",
    src = "replicas_run.py",
    args = [
        "--seconds=5",
        "--seed=1",
        "--kill-interval=0.5",
        "--least-share=0.01",
    ],
    data = PROGRAMS + [
        "balancer.py",
        "replicas_day.py",
    ],
    tags = ["extended"],
)

python_test(
    name = "replicas_day_test",
    size = "large",
    src = "replicas_run.py",
    args = ["--day"],
    data = PROGRAMS + [
        "balancer.py",
        "replicas_day.py",
    ],
    tags = [
        "exclusive",
        "full",
    ],
)

cc_library(
    name = "fill",
    testonly = True,
    srcs = ["fill.cc"],
    hdrs = ["fill.h"],
    deps = [
        "//common/base",
        "//common/testing:client",
    ],
)

cc_library(
    name = "lasting_leader",
    testonly = True,
    hdrs = ["lasting_leader.h"],
    deps = [
        "//cluster/testing:served_cluster",
        "//common/base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "times",
    testonly = True,
    hdrs = ["latency_distribution.h"],
    visibility = ["//bench/cluster:__pkg__"],
    deps = ["//common/base"],
)

cc_binary(
    name = "members_run",
    testonly = True,
    srcs = ["members_run.cc"],
    data = ["//node"],
    deps = [
        ":fill",
        ":recorded_clients",
        ":times",
        "//cluster/testing:served_cluster",
        "//common/base",
        "//common/net:connection",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = [
        "//:tools/certs",
        "//node",
    ],
    shard_count = 2,
    deps = [
        ":fill",
        ":lasting_leader",
        ":recorded_clients",
        "//client",
        "//cluster",
        "//cluster:node_program",
        "//cluster/testing:served_cluster",
        "//common/base",
        "//common/net:connection",
        "//common/testing:await",
        "//node/storage/files",
        "//node/storage/wal",
        "//third_party:gtest_main",
    ],
)
