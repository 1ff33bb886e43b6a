# Does again what a recorded node has done: see docs/transcripts.md, recordings.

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
        "//harness/transcript",
        "//harness/transcript:script",
        "//node/kv",
        "//node/raft:types",
        "//node/recording",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/log",
        "//node/wire/disk:binary",
        "//third_party:absl",
    ],
)

# Orders the recordings of several nodes.
bundled_library(
    name = "merge",
    srcs = [
        "merge.cc",
        "read_conversation.cc",
    ],
    hdrs = [
        "merge.h",
        "read_conversation.h",
    ],
    deps = [
        ":input_text",
        ":message_text",
        "//cluster:service",
        "//common/base",
        "//common/json",
        "//common/text:text_file",
        "//common/text:whole_file",
        "//harness/transcript:script",
        "//node/recording",
        "//node/server:interface",
        "//node/storage/files",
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
        "//common/process:names",
        "//common/text",
        "//common/text:line_splitter",
        "//node/storage/log",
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
        ":merge",
        ":recording",
        "//cluster:temp_dir",
        "//common/base",
        "//common/text:atomic_file",
        "//node/recording",
        "//node/storage/files",
        "//node/storage/log:format",
    ],
)
