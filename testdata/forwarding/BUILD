load("//harness:golden.bzl", "golden_suite")

# Requests at nodes that do not lead: they are forwarded, repeated if need be, and executed once.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
