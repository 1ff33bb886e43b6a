# What clients ask and what they are told: the structs, and their JSON.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:protocol_users"])

FIELDS = [
    "client_fields.h",
    "command_fields.h",
    "feed_fields.h",
    "limits_fields.h",
    "membership_fields.h",
    "query_fields.h",
]

CODEC = sources([
    "backup_download.*",
    "client_json.h",
    "reply_codec.*",
    "reply_fields.h",
    "reply_names.*",
    "reply_reader.cc",
    "request_codec.*",
    "request_fields.h",
    "session_codec.*",
    "session_text.*",
    "txn_codec.*",
])

bundled_library(
    name = "protocol",
    srcs = sources(exclude = CODEC + FIELDS + ["environment.*"]),
    deps = ["//common/base"],
)

cc_library(
    name = "fields",
    hdrs = FIELDS,
    deps = [
        ":protocol",
        "//common/base",
    ],
)

bundled_library(
    name = "codec",
    srcs = CODEC,
    also_compiles = ["//protocol/replica_tree"],
    deps = [
        ":fields",
        ":protocol",
        "//common/base",
        "//common/json",
        "//common/net:address",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)

# The environment variables of the node and the client.
cc_library(
    name = "environment",
    srcs = ["environment.cc"],
    hdrs = ["environment.h"],
    deps = [
        "//common/base",
        "//common/text",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":codec",
        ":protocol",
        "//common/base",
        "//common/json",
        "//third_party:gtest_main",
    ],
)
