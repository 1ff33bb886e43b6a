# Helpers for tests.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(
    default_testonly = True,
    default_visibility = ["//:node_users"],
)

bundled_library(
    name = "random_messages",
    srcs = sources(exclude = [
        "enumerators.h",
        "sealed_frame.*",
        "vocabulary.*",
    ]),
    deps = [
        "//common/base",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer",
        "//protocol",
        "//protocol:fields",
    ],
)

cc_library(
    name = "sealed_frame",
    srcs = ["sealed_frame.cc"],
    hdrs = ["sealed_frame.h"],
    deps = [
        "//common/base",
        "//third_party:xxhash",
    ],
)

# Read off the gateway, for the tests of docs/protocol.md and of the transcripts.
cc_library(
    name = "vocabulary",
    srcs = [
        "enumerators.h",
        "vocabulary.cc",
    ],
    hdrs = ["vocabulary.h"],
    visibility = [
        "//tests/docs:__pkg__",
        "//tests/transcripts:__pkg__",
    ],
    deps = [
        "//common/base",
        "//node/kv:command",
        "//node/server:interface",
        "//node/wire:gateway",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//protocol:fields",
    ],
)
