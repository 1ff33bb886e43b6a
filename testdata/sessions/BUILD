load("//harness:golden.bzl", "golden_suite")

# What a session promises: how it is judged and by whom, how it proves entries, and when a read
# waits or asks the leader.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
