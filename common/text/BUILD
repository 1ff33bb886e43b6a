# Text from outside: files, lines, and what makes it safe to show.

load("//:tools/bundle.bzl", "bundled_tests")

package(default_visibility = ["//visibility:public"])

cc_library(
    name = "xml_text",
    srcs = ["xml_text.cc"],
    hdrs = ["xml_text.h"],
)

cc_library(
    name = "line_splitter",
    srcs = ["line_splitter.cc"],
    hdrs = ["line_splitter.h"],
    deps = ["//common/base"],
)

cc_library(
    name = "whole_file",
    srcs = ["whole_file.cc"],
    hdrs = ["whole_file.h"],
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "text",
    srcs = ["one_line.cc"],
    hdrs = [
        "one_line.h",
        "trimmed.h",
    ],
    deps = ["//common/base"],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":line_splitter",
        ":text",
        ":whole_file",
        "//third_party:gtest_main",
    ],
)
