# Does again what a recorded node has done: see docs/transcripts.md, recordings.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "recording",
    srcs = [
        "disk_reports.cc",
        "disk_reports.h",
        "recorded_node.cc",
        "recorded_node.h",
        "rerun.cc",
    ],
    hdrs = ["rerun.h"],
    deps = [
        ":input_text",
        "//common/base",
        "//common/base:abort_report",
        "//common/process",
        "//harness/transcript",
        "//harness/transcript:script",
        "//node/kv",
        "//node/raft:types",
        "//node/recorder",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/wal",
        "//node/wire/disk",
        "//third_party:absl",
    ],
)

# Orders the recordings of several nodes.
bundled_library(
    name = "merge",
    srcs = [
        "connections.cc",
        "connections.h",
        "launch.cc",
        "launch.h",
        "merge.cc",
        "read_boots.cc",
        "timeline.cc",
    ],
    hdrs = [
        "boot.h",
        "directive_text.h",
        "merge.h",
        "read_boots.h",
        "timeline.h",
    ],
    deps = [
        ":input_text",
        ":message_text",
        "//common/base",
        "//common/json",
        "//common/process",
        "//common/text:files",
        "//harness/transcript:script",
        "//node/recorder",
        "//node/server:interface",
        "//node/storage/files",
        "//node/wire/disk",
        "//third_party:absl",
    ],
)

# Makes a transcript of a recorded run.
bundled_library(
    name = "golden",
    srcs = [
        "golden/as_recorded.cc",
        "golden/cuts.cc",
        "golden/cuts.h",
        "golden/effect_order.cc",
        "golden/effect_order.h",
        "golden/one_at_a_time.cc",
        "golden/schedule.cc",
        "golden/stage.cc",
        "golden/stage.h",
    ],
    hdrs = [
        "golden/golden.h",
        "golden/schedule.h",
    ],
    deps = [
        ":merge",
        ":message_text",
        "//cluster",
        "//common/base",
        "//common/json",
        "//common/process",
        "//harness/transcript",
        "//harness/transcript:player",
        "//harness/transcript:script",
        "//third_party:absl",
    ],
)

# Records a node of any kind, from outside.
bundled_library(
    name = "pass_through",
    srcs = [
        "line_file.cc",
        "line_file.h",
        "pass_through.cc",
    ],
    hdrs = ["pass_through.h"],
    linkopts = ["-pthread"],
    deps = [
        ":message_text",
        "//common/base",
        "//common/json",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//node/storage/wal",
        "//third_party:absl",
    ],
)

cc_library(
    name = "input_text",
    srcs = ["input_text.cc"],
    hdrs = ["input_text.h"],
    deps = [
        "//common/base",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer",
        "//third_party:absl",
    ],
)

cc_library(
    name = "message_text",
    hdrs = ["message_text.h"],
    deps = ["//common/json"],
)

# verification/programs:recording_test runs it.
cc_binary(
    name = "forged",
    testonly = True,
    srcs = ["forged.cc"],
    deps = [
        ":golden",
        ":merge",
        ":recording",
        "//cluster:temp_dir",
        "//common/base",
        "//common/text:files",
        "//node/recorder",
        "//node/storage/files",
        "//node/storage/wal",
    ],
)
