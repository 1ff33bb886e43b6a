# The client: `bazel run //client_cli` starts a cluster on this machine and opens a prompt.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")
load(":programs.bzl", "programs")

package(default_visibility = ["//visibility:private"])

cc_binary(
    name = "client_cli",
    data = [
        "//harness",
        "//node",
    ],
    visibility = ["//visibility:public"],
    deps = [":main"],
)

# The same client, with a clock that a test controls.
cc_binary(
    name = "testing/client_cli",
    testonly = True,
    visibility = [
        "//clients:__pkg__",
        "//tests:__subpackages__",
    ],
    deps = [
        ":main",
        ":test_clock",
    ],
)

cc_library(
    name = "test_clock",
    testonly = True,
    srcs = ["testing/test_clock.cc"],
    linkopts = ["-Wl,--wrap=clock_gettime"],
    visibility = ["//client/testing:__pkg__"],
    alwayslink = True,
)

cc_library(
    name = "main",
    srcs = ["main.cc"],
    deps = [
        ":calls",
        ":flags",
        ":language",
        ":shell",
        "//common/process",
        "//common/process:interrupt",
        "//packaging/glibc",
    ],
    alwayslink = True,
)

# All that the client needs except for --replayable. It compiles much less.
programs(
    name = "without_harness",
    srcs = [
        ":client_cli",
        "//node",
    ],
    visibility = ["//:__subpackages__"],
)

# All that the prompt needs for a cluster of its own: the first build of tools/run.
programs(
    name = "for_prompt",
    srcs = [
        ":client_cli",
        "//node:without_serve/node",
    ],
    visibility = ["//tests:__subpackages__"],
)

# The same with the harness, for `tools/run --replayable`. The client looks for the harness in its own folder, so a
# second client stands beside a harness that lacks the simulator and the model checker.
programs(
    name = "for_recording",
    srcs = [
        ":replayable/client_cli",
        ":replayable/harness",
        "//node:without_serve/node",
    ],
    visibility = ["//tests:__subpackages__"],
)

cc_binary(
    name = "replayable/client_cli",
    deps = [":main"],
)

cc_binary(
    name = "replayable/harness",
    deps = ["//harness:without_verification_main"],
)

cc_library(
    name = "flags",
    srcs = ["flags.cc"],
    hdrs = ["flags.h"],
    deps = [
        ":calls",
        ":language",
        "//client",
        "//client:core",
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/process:short_help",
        "//protocol",
        "//protocol:environment",
        "//third_party:cli11",
    ],
)

LANGUAGE = sources(
    [
        "export/key_line.*",
        "export/key_reader.*",
        "export/other_formats.*",
        "output/**",
        "parse/**",
        "terminal/completion.*",
        "terminal/escapes.*",
    ],
    exclude = [
        "output/printer.*",
        "output/progress_bar.*",
    ],
)

CALLS = sources(
    [
        "caller.h",
        "call_driver.*",
        "shell/write_delivery.*",
        "shell/membership_waiter.*",
        "shell/node_implementation.h",
        "shell/read_ahead.*",
        "shell/unsettled_writes.*",
        "exit_status.h",
        "export/importer.*",
        "export/key_batch.*",
        "export/large_write.*",
        "export/time_of_day.h",
        "node_links.h",
        "session_file.*",
        "terminal/**",
        "waiting_caller.*",
        "request_window.h",
    ],
    exclude = LANGUAGE,
)

# Parses lines into commands, and renders replies as text. Does no I/O.
bundled_library(
    name = "language",
    srcs = LANGUAGE,
    deps = [
        "//client:core",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:address",
        "//common/net:connection",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//common/text:spelling",
        "//protocol:codec",
        "//protocol/health",
        "//protocol/replica_tree",
        "//third_party:absl",
    ],
)

# Reads input, carries out calls, and waits for their results.
bundled_library(
    name = "calls",
    srcs = CALLS,
    deps = [
        ":language",
        "//client:core",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/posix",
        "//common/process:interrupt",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//third_party:absl",
        "//third_party:libedit",
    ],
)

# Turns a session with real clocks into a checked transcript.
bundled_library(
    name = "record",
    srcs = sources(["record/**"]),
    deps = [
        "//cluster",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//common/text:files",
        "//harness/transcript:patterns",
        "//third_party:absl",
    ],
)

# A session from its first command to its last, with a cluster here or elsewhere.
bundled_library(
    name = "shell",
    srcs = sources(exclude = LANGUAGE + CALLS + [
        "flags.*",
        "main.cc",
        "record/**",
    ]),
    deps = [
        ":calls",
        ":flags",
        ":language",
        ":record",
        "//client",
        "//client:core",
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:connection",
        "//common/posix",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

cc_library(
    name = "played_caller",
    testonly = True,
    hdrs = ["testing/fake_caller.h"],
    deps = [
        ":calls",
        "//client/testing:fake_endpoints",
    ],
)

filegroup(
    name = "node_wrappers",
    srcs = glob(["testing/*_node.sh"]),
    visibility = ["//tests:__subpackages__"],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = [
        ":node_wrappers",
        ":testing/client_cli",
        ":without_harness",
    ],
    deps = [
        ":calls",
        ":language",
        ":played_caller",
        ":shell",
        "//client:body",
        "//client:core",
        "//client/testing:fake_endpoints",
        "//client/testing:fake_node",
        "//cluster",
        "//cluster/testing:fake_node_path",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/testing:await",
        "//common/text/testing:saved_forms",
        "//protocol/replica_tree",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
