# Tidemark beside etcd and Redis, at several sizes and distances. docs/performance.md has the results.

load("@rules_shell//shell:sh_binary.bzl", "sh_binary")
load("//:tools/python_test.bzl", "python_test")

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

python_test(
    name = "compare_test",
    timeout = "long",
    data = [
        "testing/lying_node.py",
        ":modules",
    ] + PROGRAMS,
    tags = ["full"],
)

python_test(
    name = "capacity_test",
    size = "small",
    data = ["capacity.py"],
)

python_test(
    name = "charts_test",
    size = "small",
    data = [
        ":modules",
        "//docs:manual",
    ],
)

python_test(
    name = "measure_test",
    size = "small",
    data = [":modules"],
)

python_test(
    name = "report_test",
    size = "small",
    data = [":modules"],
)

python_test(
    name = "waitaof_test",
    size = "small",
    data = [
        ":modules",
        "//bench/compare/generator",
    ],
)
