# JSON texts and trees: parsed, scanned, checked field by field, written.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:__subpackages__"])

bundled_library(
    name = "json",
    srcs = sources(),
    deps = [
        "//common/base",
        "//third_party:absl",
        "//third_party:json",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":json",
        "//common/base",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
