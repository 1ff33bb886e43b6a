# Writes down everything that determines what a node does. harness/recording does it again.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

cc_library(
    name = "options",
    hdrs = ["options.h"],
)

bundled_library(
    name = "recorder",
    srcs = sources(exclude = ["options.h"]),
    deps = [
        ":options",
        "//common/base",
        "//common/json",
        "//node/kv:command",
        "//node/log_messages",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//node/storage/wal",
        "//node/wire/disk",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//protocol:fields",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":recorder",
        "//node/server:interface",
        "//node/storage/files",
        "//protocol:codec",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
