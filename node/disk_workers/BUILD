# The real disk under a host: what every front end of a node on this machine needs.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "disk_workers",
    srcs = sources(),
    deps = [
        "//common/base",
        "//node/kv",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//third_party:absl",
    ],
)

cc_library(
    name = "workers_fixture",
    testonly = True,
    hdrs = ["testing/workers_fixture.h"],
    visibility = ["//visibility:private"],
    deps = [
        ":disk_workers",
        "//common/base",
        "//node/kv",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":disk_workers",
        ":workers_fixture",
        "//node/kv",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
