# The front end on a network: sockets, TLS, clients, peers.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = [
    "//client:__subpackages__",
    "//client_cli:__subpackages__",
    "//harness/fuzz_parsers:__pkg__",
    "//harness/mutants:__pkg__",
    "//harness/network:__subpackages__",
    "//harness/simulation:__pkg__",
    "//node:__subpackages__",
])

cc_library(
    name = "address",
    srcs = ["address.cc"],
    hdrs = ["address.h"],
    deps = [
        "//node/base",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "sockets",
    srcs = [
        "endpoint.cc",
        "transport.cc",
    ],
    hdrs = [
        "address.h",
        "endpoint.h",
        "transport.h",
    ],
    deps = [
        ":address",
        "//node/base",
        "//third_party:absl",
    ],
)

# Asio's headers cost two seconds wherever they are included: here alone.
cc_library(
    name = "event_loop",
    srcs = ["event_loop.cc"],
    hdrs = ["event_loop.h"],
    deps = [
        ":sockets",
        "//node/base",
        "//third_party:absl",
        "//third_party:asio",
    ],
)

# OpenSSL's, likewise.
bundled_library(
    name = "tls",
    srcs = [
        "openssl.cc",
        "openssl.h",
        "sha256.cc",
        "tls.cc",
    ],
    hdrs = [
        "sha256.h",
        "tls.h",
    ],
    deps = [
        ":sockets",
        "//node/base",
        "//third_party:absl",
        "//third_party:openssl",
    ],
)

bundled_library(
    name = "connection",
    srcs = [
        "connection.cc",
        "io_thread.cc",
        "lingering_socket.cc",
        "listener.cc",
        "mailbox.cc",
    ],
    hdrs = [
        "clock.h",
        "connection.h",
        "io_thread.h",
        "lingering_socket.h",
        "listener.h",
        "mailbox.h",
        "outgoing.h",
    ],
    deps = [
        ":event_loop",
        ":sockets",
        "//node/base",
        "//node/log:notice",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

# What clients may do, by their tokens and certificates.
bundled_library(
    name = "access",
    srcs = [
        "access.cc",
        "tokens.cc",
    ],
    hdrs = [
        "access.h",
        "tokens.h",
    ],
    deps = [
        ":tls",
        "//node/base",
        "//node/base:whole_file",
        "//node/server:interface",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "clients",
    srcs = [
        "client_connection.cc",
        "client_connections.cc",
        "client_port.cc",
        "refusal.cc",
    ],
    hdrs = [
        "client_connection.h",
        "client_connections.h",
        "client_options.h",
        "client_port.h",
        "refusal.h",
        "request_queue.h",
        "request_table.h",
    ],
    deps = [
        ":access",
        ":connection",
        ":sockets",
        "//node/base",
        "//node/base:line_splitter",
        "//node/log:notice",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/wire:gateway",
        "//node/wire/client",
        "//third_party:absl",
    ],
)

cc_library(
    name = "hello",
    srcs = ["hello.cc"],
    hdrs = ["hello.h"],
    deps = [
        ":address",
        "//node/base",
        "//node/base:bytes",
        "//node/log:notice",
        "//node/raft:types",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "peers",
    srcs = [
        "incoming_connection.cc",
        "incoming_connections.cc",
        "outgoing_connection.cc",
        "peer_port.cc",
        "waiting_frames.cc",
    ],
    hdrs = [
        "incoming_connection.h",
        "incoming_connections.h",
        "outgoing_connection.h",
        "peer_context.h",
        "peer_port.h",
        "waiting_frames.h",
    ],
    deps = [
        ":clients",
        ":connection",
        ":hello",
        ":sockets",
        "//node/base",
        "//node/log:notice",
        "//node/net/links",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer:frame",
        "//third_party:absl",
    ],
)

cc_library(
    name = "security",
    srcs = ["security.cc"],
    hdrs = ["security.h"],
    deps = [
        ":clients",
        ":peers",
        ":sockets",
        ":tls",
        "//node/base",
        "//node/raft:types",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "serve",
    srcs = [
        "network_driver.cc",
        "serve_command.cc",
        "signals.cc",
    ],
    hdrs = [
        "network_driver.h",
        "serve_command.h",
        "signals.h",
        "step_times.h",
    ],
    deps = [
        ":clients",
        ":connection",
        ":hello",
        ":peers",
        ":security",
        ":sockets",
        "//node/base",
        "//node/events",
        "//node/flags",
        "//node/host:local_node",
        "//node/host:start",
        "//node/log",
        "//node/log:notice",
        "//node/net/links",
        "//node/process:standard_streams",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage/files",
        "//node/wire/peer:frame",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_library(
    name = "certificates_fixture",
    testonly = True,
    hdrs = ["certificates_fixture.h"],
    visibility = ["//visibility:private"],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = [
        "//:tools/certs",
        "//node/net/testing:certificates.sh",
    ],
    shard_count = 2,
    deps = [
        ":certificates_fixture",
        ":clients",
        ":connection",
        ":hello",
        ":peers",
        ":security",
        ":serve",
        ":sockets",
        ":tls",
        "//node/base",
        "//node/base:whole_file",
        "//node/net/testing:await",
        "//node/net/testing:client",
        "//node/net/testing:next_release",
        "//node/net/testing:peer_node",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer:frame",
        "//node/wire/testing:sealed_frame",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
