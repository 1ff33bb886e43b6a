load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:__subpackages__"])

bundled_library(
    name = "process",
    srcs = sources(exclude = [
        "cli_app.h",
        "counts.h",
        "flags.*",
        "interrupt.*",
        "short_help.*",
    ]),
    copts = ["-Wno-subobject-linkage"],  # g++ takes the sources of a unit for headers
    linkopts = ["-pthread"],
    deps = [
        "//common/base",
        "//common/posix",
        "//common/text",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_library(
    name = "counts",
    hdrs = ["counts.h"],
    deps = ["//third_party:cli11"],
)

cc_test(
    name = "processors_test",
    size = "small",
    srcs = ["processors_test.cc"],
    deps = [
        ":process",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "flags",
    srcs = ["flags.cc"],
    hdrs = ["flags.h"],
    deps = ["//third_party:cli11"],
)

cc_library(
    name = "interrupt",
    srcs = ["interrupt.cc"],
    hdrs = ["interrupt.h"],
)

cc_library(
    name = "cli_app",
    hdrs = ["cli_app.h"],
)

cc_library(
    name = "short_help",
    srcs = ["short_help.cc"],
    hdrs = ["short_help.h"],
    deps = [
        ":process",
        "//third_party:absl",
    ],
)
