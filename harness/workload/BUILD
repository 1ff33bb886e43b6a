# Clients that send requests to any key-value node, and judge its replies. For `harness run` and for checked transcripts.

load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "workload",
    srcs = sources(),
    deps = [
        "//cluster",
        "//common/base",
        "//common/json",
        "//common/text",
        "//harness/check:checkers",
    ],
)
