# The node's commands, and what an operator or an orchestrator does with them.

load("//:tools/script_tests.bzl", "script_tests")

script_tests(
    data = [
        "//client_cli:without_harness",
        "//node",
    ],
    special = {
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
        "recoveries_test": {"tags": ["slow"]},
        "revocations_test": {
            "size": "medium",
            "tags": ["slow"],
        },
    },
)
