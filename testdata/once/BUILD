load("//harness:golden.bzl", "golden_suite")

# Writes under an id of the client, and the fates of writes.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
