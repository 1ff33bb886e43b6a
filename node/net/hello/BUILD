# The first message on a connection between two nodes.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "hello",
    srcs = sources(),
    visibility = ["//:node_users"],
    deps = [
        "//common/base",
        "//common/net:address",
        "//common/text",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":hello",
        "//third_party:gtest_main",
    ],
)
