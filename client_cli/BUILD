# The client: `bazel run //client_cli` starts a cluster on this machine and opens a prompt.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//visibility:private"])

cc_binary(
    name = "client_cli",
    srcs = ["main.cc"],
    data = ["//node"],
    visibility = ["//visibility:public"],
    deps = [
        ":flags",
        ":sessions",
        "//harness:workspace_path",
        "//node/process:program",
        "//node/process:standard_streams",
    ],
)

cc_library(
    name = "flags",
    srcs = ["flags.cc"],
    hdrs = ["flags.h"],
    deps = [
        ":calls",
        "//node/process:program",
        "//third_party:cli11",
    ],
)

# A session from its first command to its last, with a cluster here or elsewhere.
bundled_library(
    name = "sessions",
    srcs = [
        "conversation.cc",
        "local_session.cc",
        "remote_nodes.cc",
        "remote_session.cc",
    ],
    hdrs = [
        "conversation.h",
        "local_session.h",
        "remote_nodes.h",
        "remote_session.h",
    ],
    deps = [
        ":calls",
        ":flags",
        ":language",
        ":local_cluster",
        ":session_file",
        ":shell",
        ":terminal_input",
        "//client:core",
        "//client:network",
        "//cluster",
        "//cluster:temp_dir",
        "//harness:node_program",
        "//harness/base:status_text",
        "//node/base",
        "//node/net:connection",
        "//third_party:absl",
    ],
)

cc_library(
    name = "session_file",
    srcs = ["session_file.cc"],
    hdrs = ["session_file.h"],
    deps = [
        "//client:core",
        "//harness/base:status_text",
        "//harness/transcript:files",
        "//node/base",
        "//node/base:whole_file",
        "//third_party:absl",
    ],
)

# Parses lines into commands, and renders replies as text. Does no I/O.
bundled_library(
    name = "language",
    srcs = [
        "advice.cc",
        "commands.cc",
        "completion.cc",
        "explanation.cc",
        "help.cc",
        "member_progress.cc",
        "render.cc",
        "words.cc",
    ],
    hdrs = [
        "advice.h",
        "asked.h",
        "commands.h",
        "completion.h",
        "explanation.h",
        "help.h",
        "member_progress.h",
        "render.h",
        "words.h",
    ],
    deps = [
        "//client:core",
        "//harness/base:status_text",
        "//node/base",
        "//node/net:sockets",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

# Carries out calls, and waits for their results.
bundled_library(
    name = "calls",
    srcs = [
        "calls.cc",
        "delivery.cc",
        "input.cc",
        "members_wait.cc",
        "pump.cc",
        "signals.cc",
        "waiting_caller.cc",
    ],
    hdrs = [
        "background.h",
        "caller.h",
        "calls.h",
        "delivery.h",
        "exit_status.h",
        "input.h",
        "members_wait.h",
        "node_links.h",
        "pump.h",
        "signals.h",
        "waiting_caller.h",
    ],
    deps = [
        ":language",
        "//client:core",
        "//cluster:line_buffer",
        "//node/base",
        "//node/wire/json",
    ],
)

# A cluster on this machine.
bundled_library(
    name = "local_cluster",
    srcs = [
        "cluster_control.cc",
        "holds.cc",
        "local_cluster.cc",
        "local_nodes.cc",
        "node_log.cc",
        "pace.cc",
        "session_transcript.cc",
        "timing.cc",
    ],
    hdrs = [
        "cluster_control.h",
        "holds.h",
        "local_cluster.h",
        "local_nodes.h",
        "node_log.h",
        "pace.h",
        "session_transcript.h",
        "timing.h",
    ],
    deps = [
        ":calls",
        ":language",
        "//client:core",
        "//cluster",
        "//cluster:envelope",
        "//cluster:network",
        "//harness/base:status_text",
        "//harness/report:replay",
        "//harness/transcript:files",
        "//harness/transcript:script",
        "//node/base",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "shell",
    srcs = [
        "printer.cc",
        "shell.cc",
        "shell_cluster.cc",
        "shell_requests.cc",
        "shell_status.cc",
    ],
    hdrs = [
        "printer.h",
        "shell.h",
    ],
    deps = [
        ":calls",
        ":language",
        ":local_cluster",
        "//client:core",
        "//harness/base:status_text",
        "//node/base",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

cc_library(
    name = "terminal_input",
    srcs = ["terminal_input.cc"],
    hdrs = ["terminal_input.h"],
    deps = [
        ":calls",
        ":language",
        "//node/base",
        "//third_party:libedit",
    ],
)

sh_test(
    name = "client_test",
    size = "small",
    srcs = ["client_test.sh"],
    data = [
        ":client_cli",
        "//harness",
        "//node",
    ],
)

sh_test(
    name = "first_session_test",
    size = "small",
    srcs = ["first_session_test.sh"],
    data = [
        "first_session_test.py",
        ":client_cli",
        "//:README.md",
    ],
)

cc_library(
    name = "played_caller",
    testonly = True,
    hdrs = ["played_caller.h"],
    deps = [
        ":calls",
        "//client/testing:played_endpoints",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = [
        ":client_cli",
        "//node",
    ],
    deps = [
        ":calls",
        ":language",
        ":local_cluster",
        ":played_caller",
        ":session_file",
        "//client:body",
        "//client:core",
        "//client/testing:fake_node",
        "//client/testing:played_endpoints",
        "//cluster",
        "//cluster:temp_dir",
        "//harness/base:status_text",
        "//harness/testing:fake_node_path",
        "//node/base",
        "//node/net/testing:await",
        "//node/wire/json",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
