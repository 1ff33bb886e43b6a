load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "host",
    srcs = sources(),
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
