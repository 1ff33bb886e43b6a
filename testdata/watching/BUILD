load("//harness:golden.bzl", "golden_suite")

# Scans, changes and bounded staleness (docs/watching.md).
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
