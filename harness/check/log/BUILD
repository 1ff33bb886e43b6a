load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//harness:__subpackages__"])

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
    name = "log",
    srcs = [
        "history_tree.cc",
        "ledger.cc",
        "past.cc",
        "raft_laws.cc",
        "wanted_members.cc",
    ],
    hdrs = [
        "history_tree.h",
        "ledger.h",
        "past.h",
        "raft_laws.h",
        "wanted_members.h",
    ],
    deps = [
        "//harness/check:common",
        "//harness/check:history",
        "//node/base",
        "//node/kv",
        "//node/kv:command",
        "//node/kv:command_bytes",
        "//node/raft",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":log",
        "//node/base",
        "//node/kv",
        "//node/kv:command_bytes",
        "//node/raft:types",
        "//third_party:gtest_main",
    ],
)
