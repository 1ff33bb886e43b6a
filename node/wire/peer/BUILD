# What nodes say to each other.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

# What each message says, described once for all of its forms.
bundled_library(
    name = "messages",
    srcs = [
        "message_bytes.cc",
        "messages.cc",
    ],
    hdrs = [
        "consensus_fields.h",
        "message_bytes.h",
        "messages.h",
        "question_fields.h",
    ],
    deps = [
        "//common/base",
        "//common/base:bytes",
        "//node/kv:command",
        "//node/kv:command_bytes",
        "//node/raft:types",
        "//node/server:interface",
        "//protocol",
        "//protocol:fields",
    ],
)

# As JSON.
bundled_library(
    name = "peer",
    srcs = [
        "command_codec.cc",
        "command_codec.h",
        "peer_codec.cc",
    ],
    hdrs = ["peer_codec.h"],
    deps = [
        ":messages",
        "//common/base",
        "//common/base:bytes",
        "//common/json",
        "//node/kv:command",
        "//node/kv:command_bytes",
        "//node/raft:types",
        "//node/server:interface",
        "//protocol",
        "//protocol:codec",
        "//protocol:fields",
        "//protocol:session",
    ],
)

# As bytes.
cc_library(
    name = "frame",
    srcs = ["frame.cc"],
    hdrs = ["frame.h"],
    deps = [
        ":messages",
        "//common/base",
        "//common/base:bytes",
        "//node/server:interface",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)

cc_test(
    name = "recorded_frames_test",
    size = "small",
    srcs = ["recorded_frames_test.cc"],
    data = ["//testdata/frames"],
    deps = [
        ":frame",
        ":messages",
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
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":frame",
        ":messages",
        ":peer",
        "//common/base",
        "//common/base:bytes",
        "//common/json",
        "//node/kv:command",
        "//node/kv:command_bytes",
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
