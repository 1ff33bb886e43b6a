# The commands certs, token, check, dump and upgrade.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "operator",
    srcs = sources(),
    visibility = ["//node:__pkg__"],
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//node/commands",
        "//node/credentials",
        "//node/host",
        "//node/inspect",
        "//node/storage/files",
        "//node/upgrade",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
    ],
    alwayslink = True,
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":operator",
        "//node/storage",
        "//node/storage/testing:simulated_file_system",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
