# Does again what a recorded node has done: see docs/transcripts.md, recordings.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "recording",
    srcs = [
        "connections.cc",
        "connections.h",
        "disk_reports.cc",
        "disk_reports.h",
        "golden/as_recorded.cc",
        "golden/cuts.cc",
        "golden/cuts.h",
        "golden/effect_order.cc",
        "golden/effect_order.h",
        "golden/one_at_a_time.cc",
        "golden/schedule.cc",
        "golden/stage.cc",
        "golden/stage.h",
        "input_text.cc",
        "launch.cc",
        "launch.h",
        "line_file.cc",
        "line_file.h",
        "merge.cc",
        "pass_through.cc",
        "read_boots.cc",
        "recorded_node.cc",
        "recorded_node.h",
        "rerun.cc",
        "timeline.cc",
    ],
    hdrs = [
        "boot.h",
        "directive_text.h",
        "golden/golden.h",
        "golden/schedule.h",
        "input_text.h",
        "merge.h",
        "message_text.h",
        "pass_through.h",
        "read_boots.h",
        "rerun.h",
        "timeline.h",
    ],
    linkopts = ["-pthread"],
    deps = [
        "//cluster",
        "//common/base",
        "//common/base:abort_report",
        "//common/json",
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
        "//third_party:absl",
    ],
)

# verification/programs:recording_test runs it.
cc_binary(
    name = "forged",
    testonly = True,
    srcs = ["forged.cc"],
    deps = [
        ":recording",
        "//cluster:temp_dir",
        "//common/base",
        "//common/text:files",
        "//node/recorder",
        "//node/storage/files",
        "//node/storage/wal",
    ],
)
