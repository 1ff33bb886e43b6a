# The client library. Programs include client/client.h and nothing else of this folder.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//visibility:private"])

# The public classes, and the connections to nodes.
CLIENT = sources([
    "client.cc",
    "client_impl.*",
    "endpoint_connection.*",
    "endpoint_host.*",
    "endpoint_link.*",
    "environment.*",
    "fork_detector.h",
    "lock.cc",
    "lock_table.h",
    "network.*",
    "operations.cc",
    "pending_call.h",
    "seq_gap.*",
])

bundled_library(
    name = "client",
    srcs = CLIENT,
    hdrs = [
        "client.h",
        "requests.h",
    ],
    visibility = ["//visibility:public"],
    deps = [
        ":core",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:address",
        "//common/net:connection",
        "//common/posix",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//protocol",
        "//third_party:absl",
    ],
)

cc_binary(
    name = "example",
    srcs = ["example.cc"],
    visibility = [
        "//tests/network:__pkg__",
        "//tests/node:__pkg__",
    ],
    deps = [":client"],
)

# What a client does, without I/O.
bundled_library(
    name = "core",
    srcs = sources(exclude = CLIENT + [
        "body.h",
        "example.cc",
    ]),
    visibility = [
        "//:harness_users",
        "//client:__subpackages__",
        "//client_cli:__subpackages__",
        "//cluster:__subpackages__",
    ],
    deps = [
        "//common/base",
        "//common/json",
        "//common/text",
        "//protocol",
        "//protocol:codec",
        "//protocol:fields",
        "//third_party:absl",
    ],
)

cc_library(
    name = "body",
    testonly = True,
    hdrs = ["body.h"],
    visibility = ["//client_cli:__subpackages__"],
    deps = [
        "//common/json",
        "//protocol:codec",
    ],
)

# It wraps functions of the C and C++ libraries, to see which thread calls them.
cc_test(
    name = "blocking_call_test",
    size = "small",
    srcs = ["blocking_call_test.cc"],
    linkopts = ["-Wl,--wrap=send,--wrap=getaddrinfo,--wrap=__cxa_guard_acquire"],
    deps = [
        ":client",
        "//client/testing:fake_node",
        "//common/base",
        "//common/net:connection",
        "//common/testing:stopped_clock",
        "//common/tls",
        "//common/tls:issuer",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = ["//node"],
    exclude = ["blocking_call_test.cc"],
    deps = [
        ":body",
        ":client",
        ":core",
        "//client/testing:fake_endpoints",
        "//client/testing:fake_node",
        "//cluster",
        "//cluster/testing:served_cluster",
        "//common/base",
        "//common/json",
        "//common/net:connection",
        "//common/testing:stopped_clock",
        "//protocol:codec",
        "//third_party:gtest_main",
    ],
)
