load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

cc_library(
    name = "host",
    srcs = ["node_host.cc"],
    hdrs = ["node_host.h"],
    deps = [
        "//common/base",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

# Opens what a node remembers, and draws what it is called.
bundled_library(
    name = "start",
    srcs = [
        "exit_status.cc",
        "node_start.cc",
    ],
    hdrs = [
        "exit_status.h",
        "node_start.h",
    ],
    deps = [
        "//common/base",
        "//node/backup",
        "//node/raft:types",
        "//node/recorder:options",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage:force_new_cluster",
        "//node/storage:largest_entry",
        "//node/storage:rolled_back",
        "//node/storage/files",
        "//third_party:absl",
    ],
)

cc_library(
    name = "local_node",
    srcs = ["local_node.cc"],
    hdrs = ["local_node.h"],
    deps = [
        ":host",
        ":start",
        "//common/base",
        "//common/base:abort_report",
        "//node/disk_workers",
        "//node/kv",
        "//node/logging:notice",
        "//node/raft:types",
        "//node/recorder",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage:largest_entry",
        "//node/storage/files",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":host",
        ":local_node",
        ":start",
        "//node/disk_workers",
        "//node/logging:notice",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/testing:simulated_file_system",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
