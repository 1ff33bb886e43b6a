# What `tidemark replicas` and GET /v1/replicas show.

load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:protocol_users"])

bundled_library(
    name = "replica_tree",
    srcs = sources(),
    compiled_in = "//protocol:codec",
    deps = [
        "//common/json",
        "//protocol",
    ],
)
