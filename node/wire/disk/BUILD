# What a node keeps on its disk: records, and the state in snapshots.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_tests")
load("//:tools/moved.bzl", "moved")

package(default_visibility = ["//:node_users"])

cc_library(
    name = "state_codec",
    srcs = ["state_codec.cc"],
    hdrs = [
        "state_codec.h",
        "state_fields.h",
    ],
    deps = [
        "//common/base",
        "//common/base:bytes",
        "//node/kv:command",
        "//node/kv:command_bytes",
        "//protocol:fields",
        "//third_party:absl",
    ],
)

cc_library(
    name = "binary",
    srcs = ["binary.cc"],
    hdrs = [
        "binary.h",
        "record_fields.h",
    ],
    deps = [
        "//common/base",
        "//common/base:bytes",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer:messages",
        "//third_party:absl",
    ],
)

# Records for people.
cc_library(
    name = "record_text",
    srcs = ["record_text.cc"],
    hdrs = ["record_text.h"],
    deps = [
        ":binary",
        "//common/base",
        "//common/json",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer",
        "//node/wire/peer:messages",
    ],
)

moved(programs = {
    "state_benchmark": "//bench/node:state_benchmark",
})

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":binary",
        ":state_codec",
        "//common/base",
        "//common/base:bytes",
        "//common/json",
        "//node/kv",
        "//node/kv:command",
        "//node/kv:command_bytes",
        "//node/wire/testing:random_messages",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
