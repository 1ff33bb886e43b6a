load("//harness:golden.bzl", "golden_suite")

# status and echo.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
