load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = [
    "//client_cli:__subpackages__",
    "//cluster:__subpackages__",
    "//harness:__subpackages__",
    "//testdata:__pkg__",
])

# What docs/new_case_test.py adds cases to.
filegroup(
    name = "sources",
    srcs = glob([
        "*.cc",
        "*.h",
    ]),
    visibility = ["//docs:__pkg__"],
)

# What the commands do with transcripts: replay, report, update, review and shrink them.
bundled_library(
    name = "transcript",
    srcs = [
        "difference_text.cc",
        "failure.cc",
        "further.cc",
        "jobs.cc",
        "junit.cc",
        "pending.cc",
        "replay.cc",
        "report.cc",
        "review.cc",
        "rewrite.cc",
        "select.cc",
        "settle.cc",
        "shrink.cc",
        "templates.cc",
        "terminal.cc",
        "varying.cc",
        "wrap.cc",
    ],
    hdrs = [
        "difference_text.h",
        "failure.h",
        "further.h",
        "jobs.h",
        "junit.h",
        "pending.h",
        "replay.h",
        "report.h",
        "review.h",
        "rewrite.h",
        "select.h",
        "settle.h",
        "shrink.h",
        "templates.h",
        "terminal.h",
        "varying.h",
        "wrap.h",
    ],
    deps = [
        ":files",
        ":player",
        ":script",
        "//cluster:envelope",
        "//cluster:process",
        "//cluster:service",
        "//cluster:temp_dir",
        "//harness/base:processors",
        "//harness/base:status_text",
        "//harness/base:xml_text",
        "//node/base",
        "//node/base:whole_file",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

# The language of transcripts: reading them, matching their lines, and how two differ.
bundled_library(
    name = "script",
    srcs = [
        "assign.cc",
        "changes.cc",
        "diff.cc",
        "directive.cc",
        "fields.cc",
        "fill_in.cc",
        "line_diff.cc",
        "lines.cc",
        "match.cc",
        "pattern.cc",
        "redaction.cc",
        "regex.cc",
        "script.cc",
    ],
    hdrs = [
        "assign.h",
        "changes.h",
        "common.h",
        "diff.h",
        "directive.h",
        "fields.h",
        "fill_in.h",
        "line_diff.h",
        "lines.h",
        "match.h",
        "pattern.h",
        "redaction.h",
        "regex.h",
        "script.h",
    ],
    deps = [
        "//cluster:service",
        "//harness/base:status_text",
        "//node/base",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "player",
    srcs = [
        "comparer.cc",
        "conversation.cc",
        "exchanges.cc",
        "player.cc",
        "recording.cc",
        "requests.cc",
    ],
    hdrs = [
        "comparer.h",
        "conversation.h",
        "exchanges.h",
        "player.h",
        "recording.h",
        "requests.h",
    ],
    deps = [
        ":script",
        "//cluster",
        "//cluster:network",
        "//harness/base:status_text",
        "//node/base",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

cc_library(
    name = "files",
    srcs = ["files.cc"],
    hdrs = ["files.h"],
    deps = [
        "//node/base",
        "//node/base:whole_file",
        "//third_party:absl",
    ],
)

cc_library(
    name = "replay_fixture",
    testonly = True,
    hdrs = ["replay_fixture.h"],
    visibility = ["//visibility:private"],
    deps = [
        ":files",
        ":transcript",
        "//cluster:temp_dir",
        "//harness/testing:fake_node_path",
        "//node/base:whole_file",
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
        "//harness/base:status_text",
        "//harness/testing:fake_node_path",
        "//node/base:whole_file",
        "//node/wire/json",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
