# The client, at a terminal and in scripts.

load("//:tools/bundle.bzl", "bundled_tests")
load("//:tools/script_tests.bzl", "script_tests")

PROGRAMS = [
    "//client_cli:node_wrappers",
    "//client_cli:testing/client_cli",
    "//client_cli:without_harness",
]

bundled_tests(
    name = "tests",
    size = "medium",
    data = PROGRAMS,
    tags = ["extended"],
    deps = [
        "//client/testing:fake_node",
        "//cluster",
        "//common/base",
        "//common/json",
        "//common/testing:await",
        "//common/text/testing:saved_forms",
        "//third_party:gtest_main",
    ],
)

script_tests(
    data = PROGRAMS,
    imports = [
        "clients/python",
        "examples/ryw_nodes",
    ],
    special = {
        "client_test": {
            "data": [
                "//common/testing:idle_clock",
                "//harness",
            ],
            "tags": ["no-sanitizers"],
        },
        "dialects_test": {"data": ["//examples/ryw_nodes:nodes"]},
        "every_command_test": {"tags": ["extended"]},
        "first_session_test": {
            "data": [
                "//:README.md",
                "//:tool_files",
                "//client_cli:for_prompt",
                "//common/testing:idle_clock",
                "//docs:tutorial.md",
            ],
            "tags": ["no-sanitizers"],
        },
        "interrupt_test": {"data": ["//harness"]},
        "lock_test": {"data": ["//clients:files"]},
        "lookalikes_test": {"data": ["//clients:files"]},
        "plain_node_test": {"data": ["//examples/ryw_nodes:nodes"]},
        "record_test": {
            "data": [
                "//common/testing:idle_clock",
                "//docs:golden.md",
                "//docs:tutorial.md",
                "//examples/ryw_nodes:nodes",
                "//harness",
            ],
            "tags": [
                "no-sanitizers",
                "slow",
            ],
        },
        "split_session_test": {
            "data": ["//examples/ryw_nodes:nodes"],
            "tags": ["extended"],
        },
        "timeouts_test": {
            "data": ["//common/testing:idle_clock"],
            "tags": [
                "no-sanitizers",
                "slow",
            ],
        },
        "tools_run_test": {"data": ["//:tool_files"]},
    },
)
