load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:public"])

bundled_library(
    name = "base",
    srcs = [
        "assert.cc",
        "fatal_message.cc",
        "siphash.cc",
    ],
    hdrs = [
        "assert.h",
        "concat.h",
        "fatal_message.h",
        "hash.h",
        "in_place.h",
        "mutex.h",
        "overloaded.h",
        "random.h",
        "shared_bytes.h",
        "shared_value.h",
        "short_text.h",
        "siphash.h",
        "strong.h",
        "time.h",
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
    ],
    deps = [
        ":base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "status_text",
    hdrs = ["status_text.h"],
    deps = ["//third_party:absl"],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":base",
        "//common/text:line_splitter",
        "//common/text:whole_file",
        "//third_party:gtest_main",
    ],
)
