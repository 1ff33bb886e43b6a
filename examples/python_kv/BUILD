load("@tidemark//harness:golden.bzl", "golden_suite")

# Makes a test of each transcript: //:one_node, //:played_peers, //:three_nodes. This node runs in real time, and puts its keys in another
# order than Tidemark's.
golden_suite(
    srcs = glob(["*.jsonl"]),
    clock = "real",
    fail_on_warning = True,
    match = "json",
    node = "kv.py",
)
