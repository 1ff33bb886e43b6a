# The parts of `serve --dev`: its directory, its ports and its processes.

load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "dev",
    srcs = sources(),
    compiled_in = "//node/monitoring",
    deps = [
        "//common/base",
        "//common/net:address",
        "//common/net:clock",
        "//common/net:connection",
        "//common/posix",
        "//common/text",
        "//node/host",
        "//node/logging",
        "//node/monitoring:monitoring_headers",
        "//node/storage/files",
        "//node/storage/wal",
        "//third_party:absl",
    ],
)
