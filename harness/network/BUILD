# Real nodes that talk over TCP.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:private"])

cc_library(
    name = "served_cluster",
    testonly = True,
    srcs = ["served_cluster.cc"],
    hdrs = ["served_cluster.h"],
    visibility = [
        "//client:__pkg__",
        "//harness/network/benchmark:__pkg__",
    ],
    deps = [
        "//cluster:process",
        "//cluster:temp_dir",
        "//harness:node_program",
        "//node/base",
        "//node/net:connection",
        "//node/net:tls",
        "//node/net/testing:await",
        "//node/net/testing:client",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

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
        "//node",
        "//node/net/testing:certificates.sh",
    ],
)

bundled_library(
    name = "recorded_clients",
    testonly = True,
    srcs = [
        "recorded_client.cc",
        "recorded_clients.cc",
    ],
    hdrs = [
        "recorded_client.h",
        "recorded_clients.h",
    ],
    deps = [
        "//client",
        "//harness/check:checkers",
        "//harness/check:history",
        "//node/base",
        "//node/net:connection",
    ],
)

cc_binary(
    name = "partition_run",
    testonly = True,
    srcs = ["partition_run.cc"],
    deps = [
        ":recorded_clients",
        "//cluster:process",
        "//cluster:temp_dir",
        "//harness:node_program",
        "//harness/base:flags",
        "//node/base",
        "//node/net:connection",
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
    tags = ["long"],
)

sh_test(
    name = "slow_link_test",
    size = "medium",
    srcs = ["slow_link_test.py"],
    data = [
        "//:tools/certs",
        "//node",
    ],
    tags = ["full"],
)

cc_library(
    name = "fill",
    testonly = True,
    srcs = ["fill.cc"],
    hdrs = ["fill.h"],
    deps = [
        "//node/base",
        "//node/net/testing:client",
    ],
)

cc_library(
    name = "times",
    testonly = True,
    hdrs = ["times.h"],
    visibility = ["//harness/network/benchmark:__pkg__"],
    deps = ["//node/base"],
)

cc_binary(
    name = "members_run",
    testonly = True,
    srcs = ["members_run.cc"],
    data = ["//node"],
    deps = [
        ":fill",
        ":recorded_clients",
        ":served_cluster",
        ":times",
        "//node/base",
        "//node/net:connection",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_binary(
    name = "snapshot_benchmark",
    testonly = True,
    srcs = ["snapshot_benchmark.cc"],
    data = ["//node"],
    deps = [
        ":fill",
        ":served_cluster",
        ":times",
        "//harness/base:flags",
        "//node/base",
        "//node/net:connection",
        "//node/net/testing:await",
        "//third_party:absl",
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
        ":recorded_clients",
        ":served_cluster",
        "//client",
        "//cluster:process",
        "//cluster:temp_dir",
        "//harness:node_program",
        "//node/base",
        "//node/net:connection",
        "//node/net/testing:await",
        "//node/storage/files",
        "//node/storage/log",
        "//third_party:gtest_main",
    ],
)
