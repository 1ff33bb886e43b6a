# Words for what nodes report: consensus and server name facts, and the operator reads sentences.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "log_messages",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/process",
        "//node/logging:notice",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":log_messages",
        "//common/base",
        "//node/logging:notice",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:gtest_main",
    ],
)
