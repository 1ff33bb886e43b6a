load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:harness_users"])

# The history checkers, and CheckHistory, which runs them all.
bundled_library(
    name = "checkers",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/json",
        "//common/text",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "testing",
    testonly = True,
    srcs = sources(["testing/**"]),
    deps = [
        ":checkers",
        "//common/base",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":checkers",
        ":testing",
        "//common/base",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
