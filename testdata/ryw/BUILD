load("//harness:golden.bzl", "golden_suite")

# Reads that follow a write: each row of the protocol's table for ryw_read, without sessions (for
# those see testdata/sessions).
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
