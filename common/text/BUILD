# Text from outside: files, lines, and what makes it safe to show.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "merged")

package(default_visibility = ["//visibility:public"])

bundled_library(
    name = "files",
    srcs = [
        "atomic_file.cc",
        "seekable_input.cc",
        "streams.cc",
        "text_file.cc",
        "whole_file.cc",
    ],
    hdrs = [
        "atomic_file.h",
        "seekable_input.h",
        "streams.h",
        "text_file.h",
        "whole_file.h",
    ],
    deps = [
        ":text",
        "//common/base",
        "//third_party:absl",
    ],
)

merged(
    into = ":files",
    names = [
        "atomic_file",
        "seekable_input",
        "streams",
        "text_file",
        "whole_file",
    ],
)

bundled_library(
    name = "file_name",
    srcs = ["file_name.cc"],
    hdrs = ["file_name.h"],
    deps = [
        "//common/base",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)

# Does no I/O.
bundled_library(
    name = "text",
    srcs = [
        "character.cc",
        "line_splitter.cc",
        "one_line.cc",
        "packed_format.cc",
        "shell_word.cc",
        "xml_text.cc",
    ],
    hdrs = [
        "character.h",
        "line_splitter.h",
        "one_line.h",
        "packed_format.h",
        "shell_word.h",
        "trimmed.h",
        "xml_text.h",
    ],
    deps = ["//common/base"],
)

merged(
    into = ":text",
    names = [
        "line_splitter",
        "packed_format",
        "xml_text",
    ],
)

cc_library(
    name = "spelling",
    hdrs = ["spelling.h"],
    deps = ["//third_party:absl"],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":files",
        ":text",
        "//common/base",
        "//common/text/testing:saved_forms",
        "//third_party:gtest_main",
    ],
)
