load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "types",
    srcs = [
        "messages.cc",
        "types.cc",
    ],
    hdrs = [
        "events.h",
        "log_cursor.h",
        "messages.h",
        "snapshot.h",
        "types.h",
    ],
    deps = [
        "//common/base",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "raft",
    srcs = [
        "answers.cc",
        "bootstrap.cc",
        "bootstrap_answers.cc",
        "compaction.cc",
        "disk_watch.cc",
        "election.cc",
        "installing.cc",
        "invariants.cc",
        "leader.cc",
        "levels.cc",
        "log.cc",
        "log_reads.cc",
        "membership.cc",
        "pings.cc",
        "progress.cc",
        "raft.cc",
        "reads.cc",
        "receiver_watch.cc",
        "replication.cc",
        "room.cc",
        "rounds.cc",
        "sending.cc",
        "snapshot_transfer.cc",
        "state.cc",
        "term_hashes.cc",
        "terms.cc",
        "timeouts.cc",
        "transfer.cc",
        "voter_set.cc",
    ],
    hdrs = [
        "behavior.h",
        "bootstrap_answers.h",
        "disk_watch.h",
        "incoming_snapshot.h",
        "invariants.h",
        "log.h",
        "options.h",
        "progress.h",
        "raft.h",
        "ready.h",
        "receiver_watch.h",
        "roles.h",
        "room.h",
        "rounds.h",
        "snapshot_transfer.h",
        "start.h",
        "term_hashes.h",
        "terms.h",
        "timeouts.h",
        "voter_set.h",
    ],
    deps = [
        ":types",
        "//common/base",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":raft",
        ":types",
        "//common/base",
        "//node/raft/testing:members",
        "//node/raft/testing:node_under_test",
        "//node/raft/testing:snapshots",
        "//third_party:gtest_main",
    ],
)
