# Reads backups, and restores them. The side of a running node is in node/server/backup.

load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "backup",
    srcs = sources(),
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
