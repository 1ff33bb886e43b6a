# Records nodes, and replays and merges their recordings: see docs/transcripts.md, recordings.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "recording",
    srcs = sources(exclude = ["forged.cc"]),
    linkopts = ["-pthread"],
    deps = [
        "//cluster",
        "//common/base",
        "//common/base:abort_report",
        "//common/json",
        "//common/posix",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//harness/transcript",
        "//node/kv",
        "//node/raft:types",
        "//node/recorder",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/wal",
        "//node/wire/disk",
        "//node/wire/peer",
        "//protocol",
        "//third_party:absl",
    ],
)

# A fuzzer for recordings, run by tests/harness:recording_test.
cc_binary(
    name = "forged",
    testonly = True,
    srcs = ["forged.cc"],
    deps = [
        ":recording",
        "//cluster",
        "//common/base",
        "//common/text:files",
        "//node/recorder",
        "//node/storage/files",
        "//node/storage/wal",
    ],
)
