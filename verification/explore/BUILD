load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = [
    "//:verification_users",
])

bundled_library(
    name = "explorer",
    srcs = sources(),
    linkopts = ["-pthread"],
    deps = [
        "//common/base",
        "//common/base:abort_report",
        "//harness/check:checkers",
        "//node/kv",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/wire/peer",
        "//protocol",
        "//third_party:absl",
        "//verification/safety",
    ],
)

cc_test(
    name = "explore_test",
    size = "medium",
    srcs = ["explore_test.cc"],
    deps = [
        ":explorer",
        "//common/base",
        "//common/base:abort_report",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "carried_out",
    testonly = True,
    srcs = ["carried_out_test.cc"],
    visibility = ["//visibility:private"],
    deps = [
        ":explorer",
        "//common/base",
        "//node/host",
        "//node/kv:command",
        "//node/server/testing:cluster",
        "//third_party:gtest_main",
    ],
    alwayslink = True,
)

cc_test(
    name = "carried_out_test",
    size = "medium",
    tags = ["slow"],
    deps = [":carried_out"],
)

cc_test(
    name = "carried_out_full_test",
    size = "large",
    env = {"TIDEMARK_RUNS": "100000"},
    tags = ["full"],
    deps = [":carried_out"],
)

cc_test(
    name = "fingerprint_test",
    size = "small",
    srcs = ["fingerprint_test.cc"],
    deps = [
        ":explorer",
        "//common/base",
        "//node/raft",
        "//node/raft:types",
        "//node/raft/testing:node_under_test",
        "//third_party:gtest_main",
    ],
)

cc_test(
    name = "node_test",
    size = "small",
    srcs = ["node_test.cc"],
    deps = [
        ":explorer",
        "//common/base",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "searches",
    testonly = True,
    srcs = ["searches_test.cc"],
    visibility = ["//visibility:private"],
    deps = [
        ":explorer",
        "//third_party:gtest_main",
    ],
    alwayslink = True,
)

cc_test(
    name = "searches_test",
    size = "medium",
    tags = ["slow"],
    deps = [":searches"],
)

cc_test(
    name = "searches_full_test",
    size = "medium",
    args = ["--gtest_also_run_disabled_tests"],
    tags = ["full"],
    deps = [":searches"],
)
