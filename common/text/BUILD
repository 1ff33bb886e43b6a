# Text from outside: files, lines, and what makes it safe to show.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:public"])

cc_library(
    name = "xml_text",
    srcs = ["xml_text.cc"],
    hdrs = ["xml_text.h"],
    deps = [":text"],
)

cc_library(
    name = "line_splitter",
    srcs = ["line_splitter.cc"],
    hdrs = ["line_splitter.h"],
    deps = ["//common/base"],
)

cc_library(
    name = "streams",
    srcs = ["streams.cc"],
    hdrs = ["streams.h"],
)

cc_library(
    name = "seekable_input",
    srcs = ["seekable_input.cc"],
    hdrs = ["seekable_input.h"],
    deps = [
        ":atomic_file",
        ":streams",
        ":whole_file",
        "//common/base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "packed_format",
    srcs = ["packed_format.cc"],
    hdrs = ["packed_format.h"],
    deps = ["//common/base"],
)

cc_library(
    name = "atomic_file",
    srcs = ["atomic_file.cc"],
    hdrs = ["atomic_file.h"],
    deps = [
        ":streams",
        "//third_party:absl",
    ],
)

cc_library(
    name = "file_name",
    srcs = ["file_name.cc"],
    hdrs = ["file_name.h"],
    deps = [
        "//common/base",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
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
    name = "text_file",
    srcs = ["text_file.cc"],
    hdrs = ["text_file.h"],
    deps = [
        ":line_splitter",
        ":whole_file",
        "//common/base",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "text",
    srcs = [
        "character.cc",
        "one_line.cc",
        "shell_word.cc",
    ],
    hdrs = [
        "character.h",
        "one_line.h",
        "shell_word.h",
        "trimmed.h",
    ],
    deps = ["//common/base"],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":atomic_file",
        ":line_splitter",
        ":streams",
        ":text",
        ":text_file",
        ":whole_file",
        ":xml_text",
        "//common/base",
        "//common/text/testing:saved_forms",
        "//third_party:gtest_main",
    ],
)
