# Text from outside: files, lines, and what makes it safe to show.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:__subpackages__"])

FILES = sources([
    "atomic_file.*",
    "file_name.*",
    "seekable_input.*",
    "streams.*",
    "text_file.*",
    "whole_file.*",
])

bundled_library(
    name = "files",
    srcs = FILES,
    deps = [
        ":text",
        "//common/base",
        "//common/posix",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)

# Does no I/O.
bundled_library(
    name = "text",
    srcs = sources(exclude = FILES + ["spelling.h"]),
    deps = [
        "//common/base",
        "//third_party:absl",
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
        ":spelling",
        ":text",
        "//common/base",
        "//common/text/testing:saved_forms",
        "//third_party:gtest_main",
    ],
)
