load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:verification_users"])

bundled_library(
    name = "safety",
    srcs = sources(),
    deps = [
        "//common/base",
        "//harness/check:checkers",
        "//node/kv",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//node/server:interface",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":safety",
        "//common/base",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//third_party:gtest_main",
    ],
)
