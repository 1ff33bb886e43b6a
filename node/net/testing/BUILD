load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(default_visibility = ["//:node_users"])

cc_library(
    name = "client_port_fixture",
    testonly = True,
    hdrs = ["client_port_fixture.h"],
    deps = [
        "//common/base",
        "//common/net:connection",
        "//common/net:doorbell",
        "//node/net",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "next_release",
    testonly = True,
    srcs = ["next_release.cc"],
    hdrs = ["next_release.h"],
    deps = [
        "//common/base",
        "//node/net",
        "//node/net/hello",
        "//node/server:interface",
        "//node/wire/peer",
        "//node/wire/testing:sealed_frame",
        "//third_party:absl",
    ],
)

cc_library(
    name = "peer_node",
    testonly = True,
    srcs = ["peer_node.cc"],
    hdrs = ["peer_node.h"],
    deps = [
        "//common/net:connection",
        "//common/net:doorbell",
        "//common/testing:await",
        "//node/net",
    ],
)
