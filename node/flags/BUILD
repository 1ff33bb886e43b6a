# What the command line says, in the words of those who are told.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

cc_library(
    name = "typed_lists",
    srcs = ["typed_lists.cc"],
    hdrs = ["typed_lists.h"],
    deps = [
        "//common/base",
        "//common/process",
        "//third_party:absl",
    ],
)

# By itself, because toml++ takes the compiler several seconds.
cc_library(
    name = "config_file",
    srcs = ["config_file.cc"],
    hdrs = ["config_file.h"],
    deps = [
        ":typed_lists",
        "//common/base",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//third_party:absl",
        "//third_party:toml",
    ],
)

bundled_library(
    name = "flags",
    srcs = sources(exclude = [
        "config_file.*",
        "settings.*",
        "typed_lists.*",
    ]),
    deps = [
        "//common/base",
        "//common/process",
        "//common/text",
        "//node/host",
        "//node/logging",
        "//node/logging:notice",
        "//node/raft:types",
        "//node/recorder:options",
        "//node/server",
        "//node/storage",
        "//node/storage/wal",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_library(
    name = "settings",
    srcs = ["settings.cc"],
    hdrs = ["settings.h"],
    deps = [
        ":config_file",
        ":typed_lists",
        "//common/base",
        "//common/process",
        "//common/text",
        "//node/logging",
        "//protocol:environment",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":config_file",
        ":flags",
        ":settings",
        "//common/base",
        "//common/text",
        "//common/text/testing:saved_forms",
        "//node/logging",
        "//node/logging:notice",
        "//node/server",
        "//third_party:cli11",
        "//third_party:gtest_main",
    ],
)
