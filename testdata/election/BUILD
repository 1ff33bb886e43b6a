load("//harness:golden.bzl", "golden_suite")

# Which node may lead, and how followers handle a leader's messages.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
