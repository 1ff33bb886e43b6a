# JSON texts and trees: parsed, scanned, checked field by field, written.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:public"])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "json",
    srcs = [
        "canonical.cc",
        "checked.cc",
        "excerpt.cc",
        "fields.cc",
        "json.cc",
        "member_sort.cc",
        "parse.cc",
        "scan.cc",
        "syntax_error.cc",
        "syntax_error.h",
        "text.cc",
        "view.cc",
    ],
    hdrs = [
        "canonical.h",
        "checked.h",
        "eight_bytes.h",
        "excerpt.h",
        "fields.h",
        "integer.h",
        "json.h",
        "member_sort.h",
        "nested_limits.h",
        "object_writer.h",
        "parse.h",
        "scan.h",
        "text_end.h",
        "view.h",
    ],
    deps = [
        "//common/base",
        "//third_party:absl",
        "//third_party:json",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":json",
        "//common/base",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
