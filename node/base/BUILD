load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:public"])

# What docs/new_case_test.py adds cases to.
filegroup(
    name = "sources",
    srcs = glob([
        "*.cc",
        "*.h",
    ]),
    visibility = ["//docs:__pkg__"],
)

bundled_library(
    name = "base",
    srcs = [
        "assert.cc",
        "last_words.cc",
        "one_line.cc",
        "siphash.cc",
    ],
    hdrs = [
        "assert.h",
        "concat.h",
        "hash.h",
        "in_place.h",
        "last_words.h",
        "limits.h",
        "membership.h",
        "one_line.h",
        "overloaded.h",
        "random.h",
        "shared_bytes.h",
        "shared_value.h",
        "short_text.h",
        "siphash.h",
        "strong.h",
        "time.h",
        "trimmed.h",
    ],
)

cc_library(
    name = "abort_report",
    srcs = ["abort_report.cc"],
    hdrs = ["abort_report.h"],
)

# What goes to disks and over the network, field by field.
bundled_library(
    name = "bytes",
    srcs = [
        "byte_fields.cc",
        "byte_reader.cc",
    ],
    hdrs = [
        "byte_fields.h",
        "byte_reader.h",
        "byte_writer.h",
        "described.h",
        "limits_fields.h",
        "membership_fields.h",
    ],
    deps = [
        ":base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "line_splitter",
    srcs = ["line_splitter.cc"],
    hdrs = ["line_splitter.h"],
    deps = [":base"],
)

cc_library(
    name = "whole_file",
    srcs = ["whole_file.cc"],
    hdrs = ["whole_file.h"],
    deps = [
        ":base",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":base",
        ":line_splitter",
        ":whole_file",
        "//third_party:gtest_main",
    ],
)
