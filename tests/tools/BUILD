# The scripts in tools/.

load("//:tools/script_tests.bzl", "script_tests")

script_tests(
    data = ["//:tool_files"],
    imports = ["tools"],
    special = {
        "demo_test": {"data": [
            "//client_cli",
            "//node",
        ]},
        "like_maelstrom_test": {"data": ["//harness"]},
        "memory_limit_test": {"data": ["//examples/web:run"]},
    },
)
