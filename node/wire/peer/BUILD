# What nodes say to each other.

load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "peer",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/json",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//protocol",
        "//protocol:codec",
        "//protocol:fields",
        "//third_party:absl",
        "//third_party:xxhash",
        "//third_party:zstd",
    ],
)

cc_test(
    name = "recorded_frames_test",
    size = "small",
    srcs = ["recorded_frames_test.cc"],
    data = ["//testdata/frames"],
    deps = [
        ":peer",
        "//common/base",
        "//node/server:interface",
        "//node/wire/testing:random_messages",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    exclude = ["recorded_frames_test.cc"],
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":peer",
        "//common/base",
        "//common/json",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire:gateway",
        "//node/wire/testing:random_messages",
        "//node/wire/testing:sealed_frame",
        "//protocol",
        "//protocol:fields",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
