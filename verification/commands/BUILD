# The commands of the harness that test Tidemark's own node from the inside.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "commands",
    srcs = sources(),
    visibility = ["//harness:__pkg__"],
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/process:cli_app",
        "//common/process:counts",
        "//common/text",
        "//harness:commands",
        "//harness/report",
        "//harness/transcript",
        "//third_party:absl",
        "//third_party:cli11",
        "//verification/explore:explorer",
        "//verification/simulation:campaign",
        "//verification/simulation:steady",
    ],
)
