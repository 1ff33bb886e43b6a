# What `tidemark replicas` and GET /v1/replicas show.

load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(default_visibility = ["//:protocol_users"])

cc_library(
    name = "replica_tree",
    srcs = ["replica_tree.cc"],
    hdrs = ["replica_tree.h"],
    deps = [
        "//common/json",
        "//protocol",
    ],
)
