# `node replica` with real processes (docs/growing.md).

load("@rules_shell//shell:sh_test.bzl", "sh_test")

[sh_test(
    name = name,
    size = "medium",
    srcs = ["//node/net/http/testing:run.sh"],
    args = ["$(location %s.py)" % name],
    data = [
        name + ".py",
        "fleet.py",
        "//client_cli:without_harness",
        "//clients:files",
        "//cluster:loopback.py",
        "//node",
        "//node/net/http/testing:nodes.py",
    ],
) for name in [
    "access_test",
    "failures_test",
    "parity_test",
    "program_test",
    "serving_test",
    "values_test",
]]
