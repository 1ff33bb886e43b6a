load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(default_visibility = ["//:node_users"])

cc_library(
    name = "fake_channel",
    testonly = True,
    hdrs = ["fake_channel.h"],
    deps = ["//node/net/http"],
)
