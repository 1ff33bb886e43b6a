load("//harness:golden.bzl", "golden_suite")

# How a cluster is bootstrapped: on demand, by every node, once.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
