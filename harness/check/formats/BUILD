# Reads and writes histories as files: JSON Lines, and EDN as Jepsen, Maelstrom and Knossos write it.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "jsonl",
    srcs = [
        "json_fields.cc",
        "json_fields.h",
        "jsonl.cc",
        "sort.h",
    ],
    hdrs = ["jsonl.h"],
    deps = [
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
        "edn_reader.cc",
        "json_as_edn.cc",
        "json_as_edn.h",
    ],
    hdrs = [
        "edn.h",
        "edn_reader.h",
    ],
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/json",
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
        ":jsonl",
        "//common/base",
        "//common/base:status_text",
        "//common/text:whole_file",
        "//harness/check:history",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":edn",
        ":jsonl",
        "//common/base",
        "//harness/check:checkers",
        "//harness/check:common",
        "//harness/check:history",
        "//harness/check:testing",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
