load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:verification_users"])

bundled_library(
    name = "safety",
    srcs = [
        "history_tree.cc",
        "past.cc",
        "reference_executor.cc",
        "reference_executor_versions.cc",
        "safety_checker.cc",
        "wanted_members.cc",
    ],
    hdrs = [
        "history_tree.h",
        "past.h",
        "reference_executor.h",
        "safety_checker.h",
        "wanted_members.h",
    ],
    deps = [
        "//common/base",
        "//harness/check:checkers",
        "//harness/check:history",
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
