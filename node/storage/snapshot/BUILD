load("@rules_cc//cc:cc_library.bzl", "cc_library")

# Snapshots on disk: their format, the files that hold them, and the work that is done on them.
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:node_users"])

# The files that mutants are made from.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "format",
    srcs = [
        "snapshot_draft.cc",
        "snapshot_format.cc",
        "snapshot_names.cc",
        "snapshot_reader.cc",
        "snapshot_writer.cc",
    ],
    hdrs = [
        "snapshot_checksum.h",
        "snapshot_draft.h",
        "snapshot_format.h",
        "snapshot_names.h",
        "snapshot_reader.h",
        "snapshot_writer.h",
    ],
    deps = [
        "//common/base",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/wal:format",
        "//node/wire/disk:binary",
        "//third_party:absl",
        "//third_party:xxhash",
        "//third_party:zstd",
    ],
)

bundled_library(
    name = "files",
    srcs = [
        "open_snapshots.cc",
        "snapshot_directory.cc",
        "snapshot_directory.h",
        "snapshot_load.cc",
    ],
    hdrs = [
        "background.h",
        "open_snapshots.h",
        "snapshot_load.h",
        "snapshot_store.h",
    ],
    deps = [
        ":format",
        "//common/base",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/storage/files",
        "//node/storage/wal:format",
        "//node/wire/disk:state_codec",
        "//protocol",
        "//third_party:absl",
    ],
)

cc_library(
    name = "work",
    srcs = ["snapshot_work.cc"],
    hdrs = ["snapshot_work.h"],
    deps = [
        ":files",
        "//node/kv",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/disk:state_codec",
        "//third_party:absl",
    ],
)
