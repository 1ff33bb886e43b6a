load("//harness:golden.bzl", "golden_suite")

# Keys that expire through the ticks of the leader.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
