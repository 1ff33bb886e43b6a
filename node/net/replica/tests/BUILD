# `node replica` with real processes (docs/growing.md).

load("//:tools/python_test.bzl", "python_test")

[python_test(
    name = name,
    data = [
        "fleet.py",
        "//client_cli:without_harness",
        "//clients:files",
        "//cluster:loopback.py",
        "//node",
        "//node/net/http/testing:nodes.py",
    ],
    imports = [
        "cluster",
        "node/net/http/testing",
    ],
) for name in [
    "access_test",
    "failures_test",
    "parity_test",
    "program_test",
    "serving_test",
    "values_test",
]]
