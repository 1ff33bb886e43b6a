# The log on disk: segments, their records, and how a log is read at start.
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "wal",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/process",
        "//common/text:files",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/files",
        "//node/wire/disk",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)
