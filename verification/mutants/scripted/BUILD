load("//:tools/bundle.bzl", "bundled_library")

package(
    default_testonly = True,
    default_visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "scripted",
    srcs = glob(["*_test.cc"]),
    deps = [
        "//node/kv:command",
        "//node/raft:types",
        "//node/raft/testing:members",
        "//node/raft/testing:node_under_test",
        "//node/server/testing:cluster",
        "//third_party:gtest_main",
    ],
    alwayslink = True,
)
