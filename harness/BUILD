load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "no_other_tests")

package(default_visibility = ["//visibility:public"])

cc_binary(
    name = "harness",
    srcs = ["main.cc"],
    data = ["//node"],  # the node that it replays against by default
    deps = [
        ":commands",
        "//common/process",
        "//common/process:interrupt",
        "//common/text",
        "//packaging/glibc",
        "//verification/commands",
    ],
)

bundled_library(
    name = "commands",
    srcs = [
        "check_command.cc",
        "commands.cc",
        "draw_replay.cc",
        "draw_replay.h",
        "help.cc",
        "help.h",
        "merge_command.cc",
        "new_command.cc",
        "player_options.cc",
        "record_command.cc",
        "replay_command.cc",
        "replay_summary.cc",
        "replay_summary.h",
        "report_command.cc",
        "rerun_command.cc",
        "review_command.cc",
        "run_command.cc",
        "session_commands.cc",
        "shrink_command.cc",
    ],
    hdrs = [
        "check_command.h",
        "commands.h",
        "player_options.h",
        "recording_commands.h",
        "replay_command.h",
        "report_command.h",
        "rerun_command.h",
        "review_command.h",
        "run_command.h",
        "session_commands.h",
        "transcript_commands.h",
    ],
    visibility = ["//verification/commands:__pkg__"],
    deps = [
        "//cluster:node_program",
        "//cluster:temp_dir",
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/process:cli_app",
        "//common/process:counts",
        "//common/process:short_help",
        "//common/text",
        "//common/text:files",
        "//common/text:spelling",
        "//harness/check:checkers",
        "//harness/check:history",
        "//harness/check/formats",
        "//harness/recording",
        "//harness/report",
        "//harness/run",
        "//harness/transcript",
        "//node/storage/files",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_test(
    name = "check_command_test",
    size = "small",
    srcs = ["check_command_test.cc"],
    data = ["//testdata/histories"],
    deps = [
        ":commands",
        "//third_party:cli11",
        "//third_party:gtest_main",
    ],
)

no_other_tests()
