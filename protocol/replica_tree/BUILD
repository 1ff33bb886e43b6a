# What `tidemark replicas` and GET /v1/replicas show.

load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:protocol_users"])

bundled_library(
    name = "replica_tree",
    srcs = ["replica_tree.cc"],
    hdrs = ["replica_tree.h"],
    deps = [
        "//common/json",
        "//protocol",
    ],
)
