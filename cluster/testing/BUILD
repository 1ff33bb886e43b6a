# Nodes for tests: real ones on the loopback interface, and a fake one.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(default_visibility = ["//:__subpackages__"])

cc_library(
    name = "served_cluster",
    testonly = True,
    srcs = ["served_cluster.cc"],
    hdrs = ["served_cluster.h"],
    deps = [
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/json",
        "//common/net:connection",
        "//common/testing:await",
        "//common/testing:client",
        "//common/tls",
        "//third_party:absl",
    ],
)

cc_binary(
    name = "fake_node",
    srcs = ["fake_node.cc"],
    deps = [
        "//cluster",
        "//common/json",
        "//common/text",
        "//third_party:absl",
    ],
)

cc_library(
    name = "fake_node_path",
    testonly = True,
    hdrs = ["fake_node_path.h"],
    data = [":fake_node"],
)
