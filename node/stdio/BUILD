# The front end on stdin and stdout: Maelstrom's lines, real or virtual time, and their end.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = [
    "//node:__pkg__",
    "//verification/mutants:__pkg__",
])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "stdio",
    srcs = [
        "line_reader.cc",
        "stdio_driver.cc",
        "stdio_driver_end.cc",
    ],
    hdrs = [
        "line_reader.h",
        "stdio_driver.h",
    ],
    deps = [
        ":seen_ids",
        "//common/base",
        "//common/json",
        "//common/net:clock",
        "//common/text:line_splitter",
        "//common/text:text_file",
        "//node/disk_workers",
        "//node/host:local_node",
        "//node/host:start",
        "//node/log_messages",
        "//node/logging",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/wire:gateway",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

cc_library(
    name = "auto_directory",
    srcs = ["auto_directory.cc"],
    hdrs = ["auto_directory.h"],
    deps = [
        "//common/text:whole_file",
        "//node/storage/files",
        "//third_party:absl",
    ],
)

cc_library(
    name = "seen_ids",
    srcs = ["seen_ids.cc"],
    hdrs = ["seen_ids.h"],
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":auto_directory",
        ":seen_ids",
        ":stdio",
        "//common/base",
        "//node/storage/files",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
