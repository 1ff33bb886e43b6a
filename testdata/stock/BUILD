load("//harness:golden.bzl", "golden_suite")

# --stock-replies: the replies that Maelstrom's own workloads get.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
