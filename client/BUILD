# The client library. Programs include client/client.h and nothing else of this folder.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:private"])

# What docs/new_case_test.py adds cases to.
filegroup(
    name = "sources",
    srcs = glob([
        "*.cc",
        "*.h",
    ]),
    visibility = ["//docs:__pkg__"],
)

bundled_library(
    name = "client",
    srcs = [
        "client.cc",
        "client_impl.cc",
        "client_impl.h",
    ],
    hdrs = ["client.h"],
    visibility = ["//visibility:public"],
    deps = [
        ":core",
        ":network",
        "//node/base",
        "//node/net:connection",
    ],
)

cc_binary(
    name = "example",
    srcs = ["example.cc"],
    deps = [":client"],
)

# Connections to nodes.
bundled_library(
    name = "network",
    srcs = [
        "endpoint_connection.cc",
        "endpoint_link.cc",
        "network.cc",
    ],
    hdrs = [
        "endpoint_connection.h",
        "endpoint_link.h",
        "network.h",
    ],
    visibility = ["//client_cli:__subpackages__"],
    deps = [
        ":core",
        "//node/base",
        "//node/base:line_splitter",
        "//node/net:connection",
        "//node/net:sockets",
        "//node/net:tls",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

# What a client does, without I/O.
bundled_library(
    name = "core",
    srcs = [
        "attempts.cc",
        "core.cc",
        "describe.cc",
        "json.cc",
        "judging.cc",
        "reply.cc",
        "request_text.cc",
        "results.cc",
        "session_state.cc",
        "token.cc",
        "writer.cc",
    ],
    hdrs = [
        "alarm.h",
        "attempts.h",
        "client.h",
        "core.h",
        "describe.h",
        "judging.h",
        "reply.h",
        "request_text.h",
        "results.h",
        "session_state.h",
        "token.h",
        "writer.h",
    ],
    visibility = [
        "//client:__subpackages__",
        "//client_cli:__subpackages__",
        "//cluster:__subpackages__",
        "//harness:__subpackages__",
    ],
    deps = [
        "//node/base",
        "//node/kv:tag",
        "//node/wire/client:session",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

cc_library(
    name = "body",
    testonly = True,
    hdrs = ["body.h"],
    visibility = ["//client_cli:__subpackages__"],
    deps = ["//node/wire/json"],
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
        "//client/testing:fake_node",
        "//client/testing:played_endpoints",
        "//cluster:temp_dir",
        "//harness/network:served_cluster",
        "//node/base",
        "//node/net:connection",
        "//node/net:sockets",
        "//node/wire/client:session",
        "//node/wire/json",
        "//third_party:gtest_main",
    ],
)
