load("//harness:golden.bzl", "golden_suite")

# The versions of keys, and writes that depend on them.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
