load("//harness:golden.bzl", "golden_suite")

# write, read, cas, delete and txn on one node and on three: their answers, and which keys and
# values are possible.
golden_suite(
    srcs = glob(["*.jsonl"]),
    fail_on_warning = True,
    together = True,
)
