# What a node keeps on its disk: records, and the state in snapshots.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "disk",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/json",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer",
        "//protocol:fields",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":disk",
        "//common/base",
        "//common/json",
        "//node/kv",
        "//node/kv:command",
        "//node/wire/testing:random_messages",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
