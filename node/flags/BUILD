# What the command line says, in the words of those who are told.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "flags",
    srcs = [
        "config_file.cc",
        "node_flags.cc",
        "settings.cc",
    ],
    hdrs = [
        "config_file.h",
        "node_flags.h",
        "settings.h",
    ],
    deps = [
        "//common/base",
        "//common/text",
        "//node/host:start",
        "//node/log",
        "//node/log:notice",
        "//node/raft:types",
        "//node/recording:options",
        "//node/server",
        "//node/storage",
        "//node/storage:largest_entry",
        "//node/storage/log:format",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":flags",
        "//node/log",
        "//node/log:notice",
        "//node/server",
        "//third_party:cli11",
        "//third_party:gtest_main",
    ],
)
