"""The test of a topic's folder."""

load("//harness:golden.bzl", "golden_suite")

def topic_suite(name = "transcripts"):
    """Replays the folder's transcripts with the node and the harness that take the least time to compile."""
    golden_suite(
        name = name,
        srcs = native.glob(["*.jsonl"]),
        fail_on_warning = True,
        harness = "//harness:without_verification/harness",
        node = "//node:without_serve/node",
        together = True,
    )
