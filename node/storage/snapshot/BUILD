# Snapshots on disk: their format, the files that hold them, and the work that is done on them.
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "snapshot",
    srcs = sources(),
    compiled_in = "//node/storage",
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
