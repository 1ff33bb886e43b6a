load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "merged")

package(default_visibility = ["//visibility:public"])

bundled_library(
    name = "base",
    srcs = [
        "assert.cc",
        "byte_fields.cc",
        "byte_reader.cc",
        "fatal_message.cc",
        "siphash.cc",
    ],
    hdrs = [
        "assert.h",
        "byte_fields.h",
        "byte_reader.h",
        "byte_writer.h",
        "concat.h",
        "described.h",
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
    deps = ["//third_party:absl"],
)

merged(
    into = ":base",
    names = ["bytes"],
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
