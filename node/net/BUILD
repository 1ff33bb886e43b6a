# The front end on a network: sockets, TLS, clients, peers.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

# What clients may do.
bundled_library(
    name = "roles",
    srcs = [
        "clients/access.cc",
        "clients/authorize.cc",
        "clients/rights.cc",
    ],
    hdrs = [
        "clients/access.h",
        "clients/authorize.h",
        "clients/rights.h",
    ],
    deps = [
        "//common/base",
        "//common/json",
        "//common/text",
        "//protocol",
        "//third_party:absl",
    ],
)

# Which rights an access token gives.
bundled_library(
    name = "access",
    srcs = ["clients/tokens.cc"],
    hdrs = ["clients/tokens.h"],
    deps = [
        ":roles",
        "//common/base",
        "//common/base:status_text",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "clients",
    srcs = [
        "clients/client_connection.cc",
        "clients/client_connections.cc",
        "clients/client_port.cc",
        "clients/compressed_reply.cc",
        "clients/connection_slots.cc",
        "clients/handshake_queue.cc",
        "clients/read_turns.cc",
        "clients/refusal.cc",
        "clients/request_counts.cc",
        "clients/served_connection.cc",
    ],
    hdrs = [
        "clients/client_connection.h",
        "clients/client_connections.h",
        "clients/client_options.h",
        "clients/client_port.h",
        "clients/compressed_reply.h",
        "clients/handshake_queue.h",
        "clients/own_ports.h",
        "clients/read_turns.h",
        "clients/refusal.h",
        "clients/request_counts.h",
        "clients/request_queue.h",
        "clients/request_table.h",
        "clients/request_times.h",
        "clients/served_connection.h",
    ],
    deps = [
        ":access",
        ":hello",
        ":mailbox",
        "//common/base",
        "//common/json",
        "//common/net:connection",
        "//common/net:sockets",
        "//common/text",
        "//node/logging:notice",
        "//node/net/http",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/wire:gateway",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
        "//third_party:zstd",
    ],
)

bundled_library(
    name = "hello",
    srcs = ["peers/hello.cc"],
    hdrs = ["peers/hello.h"],
    deps = [
        "//common/base",
        "//common/net:address",
        "//common/text",
        "//node/logging:notice",
        "//node/raft:types",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "peers",
    srcs = [
        "peers/incoming_connection.cc",
        "peers/incoming_connections.cc",
        "peers/outgoing_connection.cc",
        "peers/peer_port.cc",
    ],
    hdrs = [
        "peers/incoming_connection.h",
        "peers/incoming_connections.h",
        "peers/notice_delay.h",
        "peers/outgoing_connection.h",
        "peers/peer_context.h",
        "peers/peer_port.h",
    ],
    deps = [
        ":clients",
        ":hello",
        ":mailbox",
        ":waiting_frames",
        "//common/base",
        "//common/net:connection",
        "//common/net:sockets",
        "//common/text",
        "//node/logging:notice",
        "//node/net/peers/links",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/wire/peer",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "security",
    srcs = ["security.cc"],
    hdrs = ["security.h"],
    deps = [
        ":clients",
        ":peers",
        "//common/base",
        "//common/base:status_text",
        "//common/net:sockets",
        "//common/tls",
        "//node/raft:types",
        "//third_party:absl",
    ],
)

# Without its definitions, for the node that does not link them.
cc_library(
    name = "serve_command",
    hdrs = ["serve_command.h"],
)

bundled_library(
    name = "serve",
    srcs = [
        "bootstrap_deadline.cc",
        "command/bootstrap_checks.cc",
        "command/client_flags.cc",
        "command/dev_cluster.cc",
        "command/open_files.cc",
        "command/probe_command.cc",
        "command/serve_flags.cc",
        "command/usage.cc",
        "driver.cc",
        "guarded_server.cc",
        "network_driver.cc",
        "ports.cc",
        "replica/replica_command.cc",
        "replica/replica_driver.cc",
        "replica/upstream_inputs.cc",
        "replica/upstream_port.cc",
        "serve_command.cc",
        "signals.cc",
        "step_scheduler.cc",
    ],
    hdrs = [
        "bootstrap_deadline.h",
        "command/bootstrap_checks.h",
        "command/client_flags.h",
        "command/dev_cluster.h",
        "command/open_files.h",
        "command/probe_command.h",
        "command/serve_flags.h",
        "command/usage.h",
        "driver.h",
        "guarded_server.h",
        "longest_step.h",
        "network_driver.h",
        "ports.h",
        "replica/replica_driver.h",
        "replica/upstream_inputs.h",
        "replica/upstream_port.h",
        "serve_command.h",
        "signals.h",
        "step_scheduler.h",
        "step_times.h",
    ],
    deps = [
        ":clients",
        ":hello",
        ":mailbox",
        ":memory_guard",
        ":peers",
        ":security",
        "//common/base",
        "//common/net:address",
        "//common/net:connection",
        "//common/net:doorbell",
        "//common/net:sockets",
        "//common/process",
        "//common/process:cli_app",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//node/flags",
        "//node/flags:settings",
        "//node/host",
        "//node/log_messages",
        "//node/logging",
        "//node/logging:notice",
        "//node/monitoring",
        "//node/net/dev",
        "//node/net/http",
        "//node/net/http:connection",
        "//node/net/peers/links",
        "//node/raft",
        "//node/raft:types",
        "//node/replica",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/wal",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

bundled_library(
    name = "memory_guard",
    srcs = [
        "memory_guard.cc",
        "memory_reserve.cc",
        "page_purger.cc",
    ],
    hdrs = [
        "memory_guard.h",
        "memory_reserve.h",
        "page_purger.h",
    ],
    deps = [
        "//common/base",
        "//common/process",
        "//node/kv",
        "//protocol",
    ],
)

bundled_library(
    name = "mailbox",
    srcs = ["mailbox.cc"],
    hdrs = ["mailbox.h"],
    deps = [
        "//common/base",
        "//node/logging:notice",
        "//node/server:interface",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = [
        "//:tools/certs",
        "//common/testing:certificates.sh",
    ],
    shard_count = 2,
    deps = [
        ":clients",
        ":hello",
        ":mailbox",
        ":memory_guard",
        ":peers",
        ":security",
        ":serve",
        "//common/base",
        "//common/net:connection",
        "//common/net:doorbell",
        "//common/net:sockets",
        "//common/testing:await",
        "//common/testing:certificates_fixture",
        "//common/testing:client",
        "//common/testing:stopped_clock",
        "//common/text:files",
        "//common/tls",
        "//node/flags",
        "//node/net/testing:next_release",
        "//node/net/testing:peer_node",
        "//node/raft:types",
        "//node/server:interface",
        "//node/server/testing:sessions",
        "//node/wire/peer",
        "//node/wire/testing:sealed_frame",
        "//third_party:absl",
        "//third_party:cli11",
        "//third_party:gtest_main",
        "//third_party:zstd",
    ],
)

# Schedules the messages that wait on a congested peer connection. Shared with the simulator.
cc_library(
    name = "waiting_frames",
    hdrs = ["peers/waiting_frames.h"],
    visibility = ["//verification/simulation:__pkg__"],
    deps = [
        "//common/base",
        "//node/server:interface",
        "//third_party:absl",
    ],
)
