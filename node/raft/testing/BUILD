load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(
    default_testonly = True,
    default_visibility = [
        "//node/raft:__pkg__",
        "//verification/explore:__pkg__",
        "//verification/mutants:__subpackages__",
    ],
)

cc_library(
    name = "node_under_test",
    hdrs = ["node_under_test.h"],
    deps = [
        "//common/base",
        "//node/raft",
        "//node/raft:types",
    ],
)

cc_library(
    name = "snapshots",
    hdrs = ["snapshots.h"],
    deps = [
        ":node_under_test",
        "//node/raft",
        "//node/raft:types",
    ],
)

cc_library(
    name = "members",
    hdrs = ["members.h"],
    deps = [
        ":node_under_test",
        "//common/base",
        "//node/raft",
        "//node/raft:types",
        "//protocol",
    ],
)
