# Reads and writes histories as files: JSON Lines, and EDN as Jepsen, Maelstrom and Knossos write it.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:harness_users"])

cc_library(
    name = "json_records",
    srcs = ["json_records.cc"],
    hdrs = ["json_records.h"],
    deps = [
        "//common/base",
        "//common/json",
        "//common/text",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "jsonl",
    srcs = [
        "details.cc",
        "details.h",
        "json_fields.cc",
        "json_fields.h",
        "jsonl.cc",
        "sort.h",
    ],
    hdrs = ["jsonl.h"],
    deps = [
        ":json_records",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//harness/check:common",
        "//harness/check:history",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "edn",
    srcs = [
        "edn.cc",
        "edn_equality.cc",
        "edn_reader.cc",
        "json_as_edn.cc",
        "json_as_edn.h",
    ],
    hdrs = [
        "edn.h",
        "edn_equality.h",
        "edn_reader.h",
    ],
    deps = [
        ":json_records",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//harness/check:common",
        "//harness/check:history",
        "//third_party:absl",
    ],
)

cc_library(
    name = "files",
    srcs = ["files.cc"],
    hdrs = ["files.h"],
    deps = [
        ":edn",
        ":json_records",
        ":jsonl",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text:files",
        "//harness/check:history",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    data = ["//testdata/histories"],
    deps = [
        ":edn",
        ":files",
        ":jsonl",
        "//common/base",
        "//common/text:files",
        "//common/text/testing:saved_forms",
        "//harness/check:checkers",
        "//harness/check:common",
        "//harness/check:history",
        "//harness/check:testing",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
