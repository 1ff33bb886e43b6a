# Reads backups, and restores them. The side of a running node is in node/server/backup.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "backup",
    srcs = sources(exclude = ["commands.*"]),
    deps = [
        "//common/base",
        "//node/kv",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//node/storage/wal",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
    ],
)

# //node compiles it together with its other sources that include CLI11.
exports_files(
    ["commands.cc"],
    visibility = ["//node:__pkg__"],
)

cc_library(
    name = "commands",
    hdrs = ["commands.h"],
    deps = [
        ":backup",
        "//common/base",
        "//common/json",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//node/flags",
        "//node/inspect:exit_status",
        "//node/net:hello",
        "//node/storage/files",
        "//protocol:codec",
        "//protocol:fields",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)
