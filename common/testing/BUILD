# What the tests of several programs share.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(default_visibility = ["//:__subpackages__"])

cc_library(
    name = "certificates_fixture",
    testonly = True,
    hdrs = ["certificates_fixture.h"],
    deps = [
        "//common/base",
        "//common/tls",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "await",
    testonly = True,
    hdrs = ["await.h"],
    deps = [
        "//common/base",
        "//common/net:connection",
        "//third_party:absl",
    ],
)

cc_library(
    name = "client",
    testonly = True,
    srcs = ["client.cc"],
    hdrs = ["client.h"],
    deps = [
        ":await",
        "//common/base",
        "//common/net:connection",
        "//common/tls",
    ],
)

cc_library(
    name = "stopped_clock",
    testonly = True,
    srcs = ["stopped_clock.cc"],
    hdrs = ["stopped_clock.h"],
    linkopts = ["-Wl,--wrap=clock_gettime"],
    deps = ["//common/base"],
    alwayslink = True,
)

exports_files(["certificates.sh"])

cc_binary(
    name = "libidle_clock.so",
    srcs = ["idle_clock.cc"],
    linkopts = [
        "-ldl",
        "-pthread",
    ],
    linkshared = True,
)

# A test with this clock needs the tag no-sanitizers, because a sanitizer must be the first library of a program.
filegroup(
    name = "idle_clock",
    srcs = [
        "idle_clock.py",
        ":libidle_clock.so",
    ],
)
