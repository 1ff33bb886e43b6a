# Sockets, connections and the threads that serve them.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "merged")

package(default_visibility = ["//visibility:public"])

cc_library(
    name = "address",
    srcs = ["address.cc"],
    hdrs = ["address.h"],
    deps = [
        "//common/base",
        "//common/text",
        "//third_party:absl",
    ],
)

cc_library(
    name = "doorbell",
    hdrs = ["doorbell.h"],
)

cc_library(
    name = "clock",
    hdrs = ["clock.h"],
    deps = ["//common/base"],
)

bundled_library(
    name = "sockets",
    srcs = [
        "endpoint.cc",
        "transport.cc",
    ],
    hdrs = [
        "endpoint.h",
        "transport.h",
    ],
    deps = [
        ":address",
        "//common/base",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "connection",
    srcs = [
        "connection.cc",
        "event_loop.cc",
        "io_thread.cc",
        "lingering_socket.cc",
        "listener.cc",
    ],
    hdrs = [
        "connection.h",
        "event_loop.h",
        "io_thread.h",
        "lingering_socket.h",
        "listener.h",
        "outgoing.h",
    ],
    copts = ["-Wno-subobject-linkage"],  # g++ takes the sources of a unit for headers
    deps = [
        ":address",
        ":clock",
        ":sockets",
        "//common/base",
        "//third_party:absl",
    ],
)

merged(
    into = ":connection",
    names = ["event_loop"],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":address",
        ":connection",
        ":sockets",
        "//common/testing:await",
        "//third_party:gtest_main",
    ],
)
