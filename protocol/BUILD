# What clients ask and what they are told: the structs, and their JSON.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:protocol_users"])

bundled_library(
    name = "protocol",
    srcs = [
        "key_order.cc",
        "replica_reports.cc",
    ],
    hdrs = [
        "command.h",
        "error_phrases.h",
        "feed.h",
        "ids.h",
        "key_order.h",
        "limits.h",
        "membership.h",
        "query.h",
        "replica_reports.h",
        "requests.h",
        "session.h",
        "tag.h",
        "version.h",
    ],
    deps = ["//common/base"],
)

cc_library(
    name = "fields",
    hdrs = [
        "client_fields.h",
        "command_fields.h",
        "feed_fields.h",
        "limits_fields.h",
        "membership_fields.h",
        "query_fields.h",
    ],
    deps = [
        ":protocol",
        "//common/base",
    ],
)

bundled_library(
    name = "codec",
    srcs = [
        "reply_codec.cc",
        "reply_names.cc",
        "reply_reader.cc",
        "request_codec.cc",
        "session_codec.cc",
        "session_text.cc",
        "txn_codec.cc",
    ],
    hdrs = [
        "client_json.h",
        "reply_codec.h",
        "reply_fields.h",
        "reply_names.h",
        "request_codec.h",
        "request_fields.h",
        "session_codec.h",
        "session_text.h",
        "txn_codec.h",
    ],
    deps = [
        ":fields",
        ":protocol",
        "//common/base",
        "//common/json",
        "//common/net:address",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "backup_pieces",
    srcs = ["backup_pieces.cc"],
    hdrs = ["backup_pieces.h"],
    deps = [
        ":protocol",
        "//common/base",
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
