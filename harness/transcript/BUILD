load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:harness_users"])

# What the commands do with transcripts: replay, report, update, review and shrink them.
bundled_library(
    name = "transcript",
    srcs = [
        "jobs.cc",
        "junit.cc",
        "match/difference_text.cc",
        "more_mismatches.cc",
        "replay.cc",
        "report.cc",
        "script/templates.cc",
        "select.cc",
        "terminal.cc",
        "update/failure.cc",
        "update/pending.cc",
        "update/review.cc",
        "update/rewrite.cc",
        "update/settle.cc",
        "update/shrink.cc",
        "update/varying.cc",
        "wrap.cc",
    ],
    hdrs = [
        "jobs.h",
        "junit.h",
        "match/difference_text.h",
        "more_mismatches.h",
        "replay.h",
        "report.h",
        "script/templates.h",
        "select.h",
        "terminal.h",
        "update/failure.h",
        "update/pending.h",
        "update/review.h",
        "update/rewrite.h",
        "update/settle.h",
        "update/shrink.h",
        "update/varying.h",
        "wrap.h",
    ],
    deps = [
        ":files",
        ":player",
        ":script",
        "//cluster",
        "//cluster:temp_dir",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//third_party:absl",
    ],
)

# The language of transcripts: reading them, matching their lines, and how two differ.
bundled_library(
    name = "script",
    srcs = [
        "lines.cc",
        "match/assign.cc",
        "match/diff.cc",
        "match/match.cc",
        "script/directive.cc",
        "script/fields.cc",
        "script/fill_in.cc",
        "script/pattern.cc",
        "script/redaction.cc",
        "script/regex.cc",
        "script/script.cc",
        "update/changes.cc",
        "update/line_diff.cc",
    ],
    hdrs = [
        "lines.h",
        "match/assign.h",
        "match/common.h",
        "match/diff.h",
        "match/match.h",
        "script/directive.h",
        "script/fields.h",
        "script/fill_in.h",
        "script/pattern.h",
        "script/redaction.h",
        "script/regex.h",
        "script/script.h",
        "update/changes.h",
        "update/line_diff.h",
    ],
    deps = [
        "//cluster",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//common/text:files",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "player",
    srcs = [
        "conversation.cc",
        "exchanges.cc",
        "match/comparer.cc",
        "player.cc",
        "recording.cc",
        "requests.cc",
    ],
    hdrs = [
        "conversation.h",
        "exchanges.h",
        "match/comparer.h",
        "player.h",
        "recording.h",
        "requests.h",
    ],
    deps = [
        ":script",
        "//cluster",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/process",
        "//third_party:absl",
    ],
)

cc_library(
    name = "files",
    srcs = ["files.cc"],
    hdrs = ["files.h"],
    deps = [
        "//common/base",
        "//common/text:files",
        "//third_party:absl",
    ],
)

cc_library(
    name = "replay_fixture",
    testonly = True,
    hdrs = ["testing/replay_fixture.h"],
    visibility = ["//visibility:private"],
    deps = [
        ":files",
        ":transcript",
        "//cluster:temp_dir",
        "//cluster/testing:fake_node_path",
        "//common/text:files",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":files",
        ":player",
        ":replay_fixture",
        ":script",
        ":transcript",
        "//cluster:temp_dir",
        "//cluster/testing:fake_node_path",
        "//common/base:status_text",
        "//common/json",
        "//common/text:files",
        "//common/text/testing:saved_forms",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
