# Measurements of nodes that talk over TCP. docs/performance.md has the results.

package(
    default_testonly = True,
    default_visibility = ["//visibility:private"],
)

cc_binary(
    name = "load",
    srcs = ["load.cc"],
    deps = [
        "//node/base",
        "//node/net:connection",
        "//third_party:cli11",
    ],
)

cc_binary(
    name = "failover",
    srcs = ["failover.cc"],
    data = ["//node"],
    deps = [
        "//client",
        "//harness/base:flags",
        "//harness/network:served_cluster",
        "//harness/network:times",
        "//node/base",
        "//node/net:connection",
    ],
)

sh_binary(
    name = "limits",
    srcs = ["limits.py"],
    data = [
        "nodes.py",
        ":load",
        "//:tools/certs",
        "//node",
    ],
)

sh_binary(
    name = "beside_etcd",
    srcs = ["beside_etcd.py"],
    data = [
        "nodes.py",
        ":load",
        "//node",
    ],
)

sh_binary(
    name = "typical_work",
    srcs = ["typical_work.py"],
    data = [
        "nodes.py",
        ":load",
        "//node",
        "//node/benchmark:throughput",
    ],
)

cc_binary(
    name = "slow_sync.so",
    srcs = ["slow_sync.cc"],
    linkshared = True,
)

sh_binary(
    name = "slow",
    srcs = ["slow.py"],
    data = [
        "nodes.py",
        "slow_links.py",
        ":slow_sync.so",
        "//node",
    ],
)
