load("//harness:golden.bzl", "golden_suite")

# Disks that were rolled back to an older state.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
