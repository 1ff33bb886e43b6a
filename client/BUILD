# The client library. Programs include client/client.h and nothing else of this folder.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:private"])

bundled_library(
    name = "client",
    srcs = [
        "client.cc",
        "client_impl.cc",
        "client_impl.h",
        "lock.cc",
        "lock_table.h",
        "operations.cc",
        "signals_blocked.h",
    ],
    hdrs = [
        "client.h",
        "requests.h",
    ],
    visibility = ["//visibility:public"],
    deps = [
        ":core",
        ":network",
        "//common/base",
        "//common/json",
        "//common/net:connection",
        "//common/text",
        "//protocol",
        "//third_party:absl",
    ],
)

cc_binary(
    name = "example",
    srcs = ["example.cc"],
    visibility = ["//verification/network:__pkg__"],
    deps = [":client"],
)

# Connections to nodes.
bundled_library(
    name = "network",
    srcs = [
        "endpoint_connection.cc",
        "endpoint_host.cc",
        "endpoint_link.cc",
        "environment.cc",
        "network.cc",
    ],
    hdrs = [
        "endpoint_connection.h",
        "endpoint_host.h",
        "endpoint_link.h",
        "environment.h",
        "network.h",
    ],
    visibility = ["//client_cli:__subpackages__"],
    deps = [
        ":core",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:address",
        "//common/net:connection",
        "//common/net:sockets",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//third_party:absl",
    ],
)

# What a client does, without I/O.
bundled_library(
    name = "core",
    srcs = [
        "attempts.cc",
        "core.cc",
        "core_events.cc",
        "describe.cc",
        "json.cc",
        "prefix_deletion.cc",
        "reply.cc",
        "request_text.cc",
        "results.cc",
        "routing/attempts_routing.cc",
        "routing/cluster_choice.cc",
        "routing/core_routing.cc",
        "routing/evidence.cc",
        "routing/probe_plan.cc",
        "routing/router.cc",
        "routing/routing.cc",
        "session_state.cc",
        "token.cc",
        "token_validation.cc",
        "writer.cc",
    ],
    hdrs = [
        "alarm.h",
        "attempts.h",
        "client.h",
        "core.h",
        "describe.h",
        "prefix_deletion.h",
        "reply.h",
        "request_text.h",
        "requests.h",
        "results.h",
        "routing/cluster_choice.h",
        "routing/evidence.h",
        "routing/probe_plan.h",
        "routing/router.h",
        "routing/routing.h",
        "session_state.h",
        "token.h",
        "token_validation.h",
        "writer.h",
    ],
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

bundled_tests(
    name = "tests",
    size = "medium",
    data = ["//node"],
    deps = [
        ":body",
        ":client",
        ":core",
        ":network",
        "//client/testing:fake_endpoints",
        "//client/testing:fake_node",
        "//cluster:temp_dir",
        "//cluster/testing:served_cluster",
        "//common/base",
        "//common/json",
        "//common/net:connection",
        "//common/net:sockets",
        "//common/testing:stopped_clock",
        "//protocol:codec",
        "//third_party:gtest_main",
    ],
)
