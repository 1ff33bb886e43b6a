load("//harness:golden.bzl", "golden_suite")

# Networks that are partitioned or cut in one direction, and what recovers when they heal.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
