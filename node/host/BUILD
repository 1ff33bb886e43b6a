load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "host",
    srcs = [
        "exit_status.cc",
        "local_node.cc",
        "node_host.cc",
        "node_start.cc",
    ],
    hdrs = [
        "exit_status.h",
        "local_node.h",
        "node_host.h",
        "node_start.h",
    ],
    deps = [
        "//common/base",
        "//common/base:abort_report",
        "//node/backup",
        "//node/disk_workers",
        "//node/kv",
        "//node/logging:notice",
        "//node/raft:types",
        "//node/recorder",
        "//node/recorder:options",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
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
