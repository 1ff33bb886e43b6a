# What clients may do, and which rights an access token gives.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "access",
    srcs = sources(),
    visibility = ["//:node_users"],
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":access",
        "//common/base",
        "//common/base:status_text",
        "//common/tls",
        "//third_party:gtest_main",
    ],
)
