# A simulated file system that can crash. It is not a test-only target, because the simulator runs
# nodes on it.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "simulated_file_system",
    srcs = sources(exclude = ["storage_testing.h"]),
    deps = [
        "//common/base",
        "//node/storage/files",
        "//third_party:absl",
    ],
)

cc_test(
    name = "simulated_file_system_test",
    size = "small",
    srcs = ["simulated_file_system_test.cc"],
    deps = [
        ":simulated_file_system",
        "//common/base",
        "//node/storage/files",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "storage_testing",
    testonly = True,
    hdrs = ["storage_testing.h"],
    deps = [
        ":simulated_file_system",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
