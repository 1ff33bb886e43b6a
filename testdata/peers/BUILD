load("//harness:golden.bzl", "golden_suite")

# Messages between nodes that no other topic shows: //testdata:covered_test finds those that are missing.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
