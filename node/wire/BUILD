# Bytes and messages: the gateway stands on the rooms below, each of which knows one kind of them.

load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "gateway",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/json",
        "//node/server:interface",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

# Counts what the whole program allocates.
cc_test(
    name = "refusal_cost_test",
    size = "small",
    srcs = ["refusal_cost_test.cc"],
    deps = [
        ":gateway",
        "//common/base",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    exclude = ["refusal_cost_test.cc"],
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":gateway",
        "//common/base",
        "//common/json",
        "//node/server:interface",
        "//protocol",
        "//third_party:gtest_main",
    ],
)
