# The node's commands, and what an operator or an orchestrator does with them.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("//:tools/script_tests.bzl", "script_tests")

cc_binary(
    name = "libshifted_clock.so",
    testonly = True,
    srcs = ["shifted_clock.cc"],
    linkshared = True,
)

cc_binary(
    name = "libfrozen_times.so",
    testonly = True,
    srcs = ["frozen_times.cc"],
    linkshared = True,
)

script_tests(
    data = [
        "//client_cli:without_harness",
        "//node",
    ],
    special = {
        "protocol_over_tcp_test": {
            "args": ["$(location //node)"],
            "data": ["//tests/released:nodes.py"],
        },
        "ca_recipes_test": {"data": ["//docs:security.md"]},
        "check_test": {
            "data": ["//testdata/released:2ea0cca/cluster.tar.xz"],
            "size": "medium",
        },
        "credentials_test": {"data": [
            "//:tools/certs",
            "//:tools/token",
        ]},
        "dev_test": {"data": [
            "//client:example",
            "//docs:tutorial.md",
        ]},
        "health_test": {"data": ["//:tools/certs"]},
        "outages_test": {
            "data": [
                ":libfrozen_times.so",
                ":libshifted_clock.so",
            ],
            "tags": ["no-sanitizers"],  # it preloads a library
        },
        "recoveries_test": {"tags": ["slow"]},
        "revocations_test": {
            "size": "medium",
            "tags": ["slow"],
        },
    },
)
