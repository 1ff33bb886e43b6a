# Reads and writes histories as files: JSON Lines, and EDN as Jepsen, Maelstrom and Knossos write it.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "formats",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//common/text:files",
        "//harness/check:checkers",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    data = ["//testdata/histories"],
    deps = [
        ":formats",
        "//common/base",
        "//common/text:files",
        "//common/text/testing:saved_forms",
        "//harness/check:checkers",
        "//harness/check:testing",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
