load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//harness:golden.bzl", "golden_suite")

# An example of each message and each reason. docs/protocol.md and docs/internals/messages.md show some:
# //docs/tests:protocol_test keeps those equal.
golden_suite(
    srcs = glob(["*.jsonl"]),
    together = True,
)

sh_test(
    name = "tcp_test",
    size = "medium",
    srcs = ["//testdata/released:run.sh"],
    args = [
        "$(location tcp_test.py)",
        "$(location //node)",
    ],
    data = [
        "tcp_test.py",
        "//cluster:loopback.py",
        "//node",
        "//testdata/released:nodes.py",
    ],
)
