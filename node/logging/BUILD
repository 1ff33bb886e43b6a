# The node's log: which notices are logged, how lines are formatted, and how they are written
# without delaying the node.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

cc_library(
    name = "notice",
    hdrs = ["notice.h"],
)

bundled_library(
    name = "logging",
    srcs = sources(exclude = ["notice.h"]),
    deps = [
        ":notice",
        "//common/base",
        "//common/json",
        "//common/posix",
        "//common/text",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":logging",
        ":notice",
        "//common/base",
        "//third_party:gtest_main",
    ],
)
