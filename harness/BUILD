load("//:tools/bundle.bzl", "bundled_library", "no_other_tests")

package(default_visibility = ["//visibility:public"])

cc_binary(
    name = "harness",
    srcs = ["main.cc"],
    data = ["//node"],  # the node that it replays against by default
    deps = [
        ":commands",
        ":workspace_path",
        "//node/process:program",
        "//node/process:standard_streams",
    ],
)

bundled_library(
    name = "commands",
    srcs = [
        "check_command.cc",
        "commands.cc",
        "draw_replay.cc",
        "draw_replay.h",
        "explore_command.cc",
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
        "shrink_command.cc",
        "simulate_command.cc",
    ],
    hdrs = [
        "check_command.h",
        "commands.h",
        "explore_command.h",
        "player_options.h",
        "recording_commands.h",
        "replay_command.h",
        "report_command.h",
        "rerun_command.h",
        "review_command.h",
        "simulate_command.h",
        "transcript_commands.h",
    ],
    visibility = ["//visibility:private"],
    deps = [
        ":node_program",
        ":workspace_path",
        "//cluster:temp_dir",
        "//harness/base:counts",
        "//harness/base:processors",
        "//harness/base:status_text",
        "//harness/check:checkers",
        "//harness/check:history",
        "//harness/check/formats:files",
        "//harness/explore:explorer",
        "//harness/explore:world",
        "//harness/recording",
        "//harness/recording:merge",
        "//harness/recording:pass_through",
        "//harness/report",
        "//harness/report:replay",
        "//harness/simulation:campaign",
        "//harness/transcript",
        "//harness/transcript:files",
        "//harness/transcript:player",
        "//node/base",
        "//node/base:whole_file",
        "//node/process:program",
        "//node/storage/files",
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

cc_library(
    name = "node_program",
    srcs = ["node_program.cc"],
    hdrs = ["node_program.h"],
    visibility = [
        "//client_cli:__subpackages__",
        "//cluster:__subpackages__",
        "//harness:__subpackages__",
    ],
    deps = [
        ":workspace_path",
        "//node/base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "workspace_path",
    srcs = ["workspace_path.cc"],
    hdrs = ["workspace_path.h"],
    visibility = [
        "//client_cli:__subpackages__",
        "//cluster:__subpackages__",
        "//harness:__subpackages__",
    ],
    deps = ["//node/base"],
)

no_other_tests()
