load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "moved")

package(default_visibility = ["//:node_users"])

# What a mutant is made of.
exports_files(
    glob(["**/*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "interface",
    srcs = [
        "io.cc",
        "peer_messages.cc",
    ],
    hdrs = [
        "events.h",
        "io.h",
        "peer_messages.h",
        "records.h",
    ],
    deps = [
        "//common/base",
        "//node/kv:command",
        "//node/raft:types",
        "//protocol",
    ],
)

bundled_library(
    name = "server",
    srcs = [
        "answer_budget.cc",
        "apply.cc",
        "backup/pending_backups.cc",
        "feeds/feeds.cc",
        "feeds/reports.cc",
        "forwarded_requests.cc",
        "invariants.cc",
        "members/list_members.cc",
        "members/pending_transfers.cc",
        "members/waiting_changes.cc",
        "ports.cc",
        "reads/catch_up_forecast.cc",
        "reads/catch_up_requests.cc",
        "reads/change_history.cc",
        "reads/freshness.cc",
        "reads/pending_observers.cc",
        "reads/pending_polls.cc",
        "reads/pending_questions.cc",
        "reads/pending_reads.cc",
        "reads/pending_ryw_reads.cc",
        "reads/poll.cc",
        "reads/proof.cc",
        "reads/query.cc",
        "reads/read_window.cc",
        "reads/ryw_decision.cc",
        "reads/verdict.cc",
        "reads/watched_keys.cc",
        "reads/watchers.cc",
        "refusals.cc",
        "replay_estimate.cc",
        "replies.cc",
        "server.cc",
        "server_apply.cc",
        "server_inputs.cc",
        "server_requests.cc",
        "session_gate.cc",
        "sizes.cc",
        "snapshot_pace.cc",
        "snapshot_taker.cc",
        "state_check/round_verdict.cc",
        "state_check/state_check.cc",
        "writes/forward_window.cc",
        "writes/own_writer.cc",
        "writes/pending_writes.cc",
        "writes/tail_ids.cc",
        "writes/ticker.cc",
    ],
    hdrs = [
        "answer_budget.h",
        "apply.h",
        "backup/pending_backups.h",
        "consensus.h",
        "feeds/feeds.h",
        "feeds/reports.h",
        "forwarded_requests.h",
        "invariants.h",
        "members/list_members.h",
        "members/pending_transfers.h",
        "members/waiting_changes.h",
        "node_view.h",
        "options.h",
        "outstanding.h",
        "ports.h",
        "reads/catch_up_forecast.h",
        "reads/catch_up_requests.h",
        "reads/change_history.h",
        "reads/demand.h",
        "reads/freshness.h",
        "reads/pending_reads.h",
        "reads/pending_ryw_reads.h",
        "reads/poll.h",
        "reads/proof.h",
        "reads/query.h",
        "reads/read_counters.h",
        "reads/read_window.h",
        "reads/ryw_decision.h",
        "reads/staleness.h",
        "reads/verdict.h",
        "reads/waiting_reads.h",
        "reads/watched_keys.h",
        "reads/watchers.h",
        "refusals.h",
        "replay_estimate.h",
        "replies.h",
        "reply_port.h",
        "server.h",
        "session_gate.h",
        "sizes.h",
        "snapshot_pace.h",
        "snapshot_taker.h",
        "state_check/round_verdict.h",
        "state_check/state_check.h",
        "store_view.h",
        "writes/forward_window.h",
        "writes/opening_bits.h",
        "writes/own_writer.h",
        "writes/pending_writes.h",
        "writes/tail_ids.h",
        "writes/ticker.h",
    ],
    deps = [
        ":interface",
        "//common/base",
        "//node/kv",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//protocol",
        "//third_party:absl",
    ],
)

cc_test(
    name = "encoding_test",
    size = "small",
    srcs = ["encoding_test.cc"],
    linkopts = [
        "-Wl,--wrap=_ZN8tidemark2kv6EncodeERKNS_8protocol7CommandE",
        "-Wl,--wrap=_ZN8tidemark2kv9DecodeOwnERKNS_11SharedBytesEPNS_8protocol7CommandE",
    ],
    deps = [
        "//node/kv:command",
        "//node/server/testing:cluster",
        "//third_party:gtest_main",
    ],
)

bundled_library(
    name = "feeds_tests_lib",
    testonly = True,
    srcs = glob(["feeds/*_test.cc"]),
    deps = [
        ":server",
        "//common/base",
        "//node/kv",
        "//third_party:gtest_main",
    ],
    alwayslink = True,
)

cc_test(
    name = "feeds_tests",
    size = "small",
    deps = [":feeds_tests_lib"],
)

moved(programs = {
    "server_benchmark": "//bench/node:server_benchmark",
})

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":interface",
        ":server",
        "//common/base",
        "//node/kv:command",
        "//node/raft",
        "//node/raft:types",
        "//node/server/testing:cluster",
        "//node/server/testing:queries",
        "//node/server/testing:sessions",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
