load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(default_visibility = [
    "//client:__subpackages__",
    "//client_cli:__subpackages__",
    "//cluster:__subpackages__",
    "//tests/prompt:__pkg__",
])

cc_library(
    name = "fake_node",
    testonly = True,
    srcs = ["fake_node.cc"],
    hdrs = ["fake_node.h"],
    deps = ["//common/base"],
)

cc_library(
    name = "fake_endpoints",
    testonly = True,
    srcs = ["fake_endpoints.cc"],
    hdrs = ["fake_endpoints.h"],
    deps = [
        "//client:core",
        "//common/base",
    ],
)

cc_binary(
    name = "watch_user",
    testonly = True,
    srcs = ["watch_user.cc"],
    visibility = ["//clients:__pkg__"],
    deps = [
        "//client",
        "//client_cli:test_clock",
    ],
)

cc_binary(
    name = "address_user",
    testonly = True,
    srcs = ["address_user.cc"],
    visibility = ["//clients:__pkg__"],
    deps = [
        "//client",
        "//client_cli:test_clock",
    ],
)

cc_binary(
    name = "parity_user",
    testonly = True,
    srcs = ["parity_user.cc"],
    visibility = ["//clients:__pkg__"],
    deps = ["//client"],
)

cc_binary(
    name = "router_user",
    testonly = True,
    srcs = ["router_user.cc"],
    visibility = ["//clients:__pkg__"],
    deps = [
        "//client:core",
        "//common/base",
    ],
)

cc_binary(
    name = "crowd",
    testonly = True,
    srcs = ["crowd.cc"],
    visibility = ["//clients:__pkg__"],
    deps = [
        "//client:core",
        "//common/base",
    ],
)

cc_binary(
    name = "counter_user",
    testonly = True,
    srcs = ["counter_user.cc"],
    visibility = ["//tests/network:__pkg__"],
    deps = ["//client"],
)
