# Thin wrappers of system calls: descriptors, signals, the terminal and the table of sockets.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:__subpackages__"])

bundled_library(
    name = "posix",
    srcs = sources(),
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":posix",
        "//third_party:gtest_main",
    ],
)
