# Backups and restores in simulated clusters (docs/backup.md).

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_tests")

package(default_visibility = ["//visibility:private"])

cc_library(
    name = "test_cluster",
    testonly = True,
    srcs = ["test_cluster.cc"],
    hdrs = ["test_cluster.h"],
    deps = [
        "//common/base",
        "//node/backup",
        "//node/host",
        "//node/storage/testing:simulated_file_system",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":test_cluster",
        "//common/base",
        "//node/backup",
        "//node/kv",
        "//node/server",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//protocol:codec",
        "//third_party:gtest_main",
        "//third_party:xxhash",
    ],
)
