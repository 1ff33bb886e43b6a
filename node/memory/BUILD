# Keeps a node or a read replica within the memory that it has (docs/internals/memory.md).

load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "memory",
    srcs = sources(),
    visibility = ["//:node_users"],
    deps = [
        "//common/base",
        "//node/kv",
        "//protocol",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    exclude = ["page_purger_test.cc"],
    deps = [
        ":memory",
        "//third_party:gtest_main",
    ],
)

# A program of its own, because it defines mallctl.
cc_test(
    name = "page_purger_test",
    size = "small",
    srcs = ["page_purger_test.cc"],
    deps = [
        ":memory",
        "//third_party:gtest_main",
    ],
)
