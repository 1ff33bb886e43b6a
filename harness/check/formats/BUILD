# Reads and writes histories as files: JSON Lines, and EDN as Jepsen, Maelstrom and Knossos write it.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//harness:__subpackages__"])

# docs/new_case_test.py adds new cases to these files.
filegroup(
    name = "sources",
    srcs = glob([
        "*.cc",
        "*.h",
    ]),
    visibility = ["//docs:__pkg__"],
)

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
        "//harness/base:status_text",
        "//harness/check:common",
        "//harness/check:history",
        "//node/base",
        "//node/wire/json",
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
        "//harness/base:status_text",
        "//harness/check:common",
        "//harness/check:history",
        "//node/base",
        "//node/wire/json",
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
        "//harness/base:status_text",
        "//harness/check:history",
        "//node/base",
        "//node/base:whole_file",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":edn",
        ":jsonl",
        "//harness/check:checkers",
        "//harness/check:common",
        "//harness/check:history",
        "//harness/check:testing",
        "//node/base",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
