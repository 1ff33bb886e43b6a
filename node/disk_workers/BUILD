# The real disk under a host: what every front end of a node on this machine needs.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "disk_workers",
    srcs = [
        "inbox.cc",
        "log_read_pace.cc",
        "log_worker.cc",
        "snapshot_worker.cc",
        "transfer_watch.cc",
        "workers.cc",
    ],
    hdrs = [
        "inbox.h",
        "log_read_pace.h",
        "log_worker.h",
        "snapshot_worker.h",
        "transfer_watch.h",
        "workers.h",
    ],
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
