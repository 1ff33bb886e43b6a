# A read replica without I/O.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "replica",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/text",
        "//node/kv",
        "//node/raft",
        "//node/server",
        "//node/server:interface",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":replica",
        "//common/base",
        "//node/replica/testing:fleet",
        "//node/server",
        "//protocol",
        "//third_party:gtest_main",
    ],
)
