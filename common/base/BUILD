load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:__subpackages__"])

bundled_library(
    name = "base",
    srcs = sources(exclude = [
        "abort_report.*",
        "status_text.h",
        "tsan_suppressions.cc",
    ]),
    deps = [
        "//third_party:absl",
        "//third_party:boost",
    ],
)

cc_library(
    name = "abort_report",
    srcs = ["abort_report.cc"],
    hdrs = ["abort_report.h"],
)

cc_library(
    name = "status_text",
    hdrs = ["status_text.h"],
    deps = ["//third_party:absl"],
)

cc_library(
    name = "tsan_suppressions",
    srcs = ["tsan_suppressions.cc"],
    alwayslink = True,
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":base",
        "//common/text",
        "//common/text:files",
        "//third_party:gtest_main",
    ],
)
