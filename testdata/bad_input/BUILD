load("//harness:golden.bzl", "golden_suite")

# How a node handles invalid input: the text of each error, and silence where no sender can be
# answered.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
