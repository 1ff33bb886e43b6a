# Tidemark beside etcd and Redis, at several sizes and distances. docs/performance.md has the results.

load("@rules_shell//shell:sh_binary.bzl", "sh_binary")
load("@rules_shell//shell:sh_test.bzl", "sh_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:private"],
)

filegroup(
    name = "modules",
    srcs = glob(
        [
            "*.py",
            "readers/*",
        ],
        exclude = ["*_test.py"],
    ) + [
        "//:tools/certs",
        "//bench/cluster:slow_links.py",
        "//clients:files",
        "//cluster:loopback.py",
    ],
)

PROGRAMS = [
    "//bench/compare/generator",
    "//client_cli:without_harness",
    "//node",
]

sh_binary(
    name = "compare",
    srcs = ["compare.py"],
    data = [":modules"] + PROGRAMS,
    visibility = ["//bench/cluster:__pkg__"],
)

sh_test(
    name = "compare_test",
    size = "medium",
    srcs = ["compare_test.py"],
    data = [
        "testing/lying_node.py",
        ":modules",
    ] + PROGRAMS,
    tags = ["long"],
)

sh_test(
    name = "capacity_test",
    size = "small",
    srcs = ["capacity_test.py"],
    data = ["capacity.py"],
)

sh_test(
    name = "charts_test",
    size = "small",
    srcs = ["charts_test.py"],
    data = [
        ":modules",
        "//docs:manual",
    ],
)
