# Measurements of nodes that talk over TCP.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_shell//shell:sh_binary.bzl", "sh_binary")
load("//:tools/python_test.bzl", "python_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:private"],
)

exports_files(
    ["slow_links.py"],
    visibility = ["//bench/compare:__pkg__"],
)

filegroup(
    name = "nodes",
    srcs = [
        "nodes.py",
        "//cluster:loopback.py",
    ],
)

cc_binary(
    name = "load",
    srcs = ["load.cc"],
    deps = [
        "//common/base",
        "//common/net:connection",
        "//third_party:cli11",
    ],
)

cc_binary(
    name = "failover",
    srcs = ["failover.cc"],
    data = ["//node"],
    deps = [
        "//client",
        "//cluster/testing:served_cluster",
        "//common/base",
        "//common/net:connection",
        "//common/process:flags",
        "//tests/network:times",
    ],
)

sh_binary(
    name = "typical_work",
    srcs = ["typical_work.py"],
    data = [
        "session_work.py",
        ":load",
        ":nodes",
        "//bench/node:throughput",
        "//node",
    ],
)

python_test(
    name = "session_work_test",
    data = [
        "session_work.py",
        "//cluster:loopback.py",
        "//node",
    ],
    imports = ["cluster"],
    tags = ["slow"],
)
