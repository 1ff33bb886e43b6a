# Reads and writes histories as files: JSON Lines, and EDN as Jepsen, Maelstrom and Knossos write it.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "formats",
    srcs = [
        "details.cc",
        "details.h",
        "edn.cc",
        "edn_equality.cc",
        "edn_reader.cc",
        "files.cc",
        "json_as_edn.cc",
        "json_as_edn.h",
        "json_fields.cc",
        "json_fields.h",
        "json_records.cc",
        "jsonl.cc",
        "sort.h",
    ],
    hdrs = [
        "edn.h",
        "edn_equality.h",
        "edn_reader.h",
        "files.h",
        "json_records.h",
        "jsonl.h",
    ],
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//common/text:files",
        "//harness/check:checkers",
        "//harness/check:history",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    data = ["//testdata/histories"],
    deps = [
        ":formats",
        "//common/base",
        "//common/text:files",
        "//common/text/testing:saved_forms",
        "//harness/check:checkers",
        "//harness/check:history",
        "//harness/check:testing",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
