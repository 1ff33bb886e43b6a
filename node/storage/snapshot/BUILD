# Snapshots on disk: their format, the files that hold them, and the work that is done on them.
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:node_users"])

# The files that mutants are made from.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "snapshot",
    srcs = [
        "open_snapshots.cc",
        "snapshot_directory.cc",
        "snapshot_directory.h",
        "snapshot_draft.cc",
        "snapshot_format.cc",
        "snapshot_load.cc",
        "snapshot_names.cc",
        "snapshot_reader.cc",
        "snapshot_work.cc",
        "snapshot_writer.cc",
    ],
    hdrs = [
        "background.h",
        "open_snapshots.h",
        "snapshot_checksum.h",
        "snapshot_draft.h",
        "snapshot_format.h",
        "snapshot_load.h",
        "snapshot_names.h",
        "snapshot_reader.h",
        "snapshot_store.h",
        "snapshot_work.h",
        "snapshot_writer.h",
    ],
    deps = [
        "//common/base",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/files",
        "//node/storage/wal",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
        "//third_party:xxhash",
        "//third_party:zstd",
    ],
)
