# Tests that trigger a mutant's bug message by message. Without the mutant, they pass.

load("//:tools/bundle.bzl", "bundled_tests")

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        "//node/kv:command",
        "//node/raft:types",
        "//node/raft/testing:members",
        "//node/raft/testing:node_under_test",
        "//node/server/testing:cluster",
        "//third_party:gtest_main",
    ],
)
