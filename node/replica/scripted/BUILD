# Tests of one read replica, whose upstreams the test plays.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "fixture",
    testonly = True,
    srcs = sources(),
    deps = [
        "//common/base",
        "//node/replica",
        "//protocol",
        "//protocol:codec",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":fixture",
        "//common/base",
        "//protocol",
        "//third_party:gtest_main",
    ],
)
