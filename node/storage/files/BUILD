# The file systems that storage works on: the machine's own, and one in memory.
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "files",
    srcs = sources(),
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)
