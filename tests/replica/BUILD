# `node replica` (docs/growing.md).

load("//:tools/script_tests.bzl", "script_tests")

script_tests(
    data = [
        "//client_cli:without_harness",
        "//clients:files",
        "//node",
    ],
    imports = ["clients/python"],
)
