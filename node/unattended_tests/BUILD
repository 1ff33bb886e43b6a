# Tests of what an orchestrator or a timer does with the programs: repeated starts, probes and scheduled backups.

load("//:tools/python_test.bzl", "python_test")

[python_test(
    name = name,
    data = [
        "unattended.py",
        "//client_cli:without_harness",
        "//cluster:loopback.py",
        "//node",
    ],
    imports = ["cluster"],
) for name in [
    "backups_test",
    "probes_test",
    "starts_test",
]]
