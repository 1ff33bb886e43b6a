load("//:tools/python_test.bzl", "python_test")
load("//harness:golden.bzl", "golden_suite")

# An example of each message and each reason. docs/protocol.md and docs/internals/messages.md show some:
# //tests/docs:protocol_test keeps those equal.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)

python_test(
    name = "tcp_test",
    args = ["$(location //node)"],
    data = [
        "//node",
        "//testdata/released:nodes.py",
    ],
)
