# Tests of what an orchestrator or a timer does with the programs: repeated starts, probes and scheduled backups.

load("@rules_shell//shell:sh_test.bzl", "sh_test")

[sh_test(
    name = name,
    size = "medium",
    srcs = ["//node/net/http/testing:run.sh"],
    args = ["$(location %s.py)" % name],
    data = [
        name + ".py",
        "unattended.py",
        "//client_cli:without_harness",
        "//cluster:loopback.py",
        "//node",
    ],
) for name in [
    "backups_test",
    "probes_test",
    "starts_test",
]]
