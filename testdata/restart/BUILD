load("//harness:golden.bzl", "golden_suite")

# What a node may do after a restart, with its disk or without.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
