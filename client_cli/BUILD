# The client: `bazel run //client_cli` starts a cluster on this machine and opens a prompt.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/python_test.bzl", "python_test")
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
    visibility = ["//clients:__pkg__"],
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

# All that the client needs except for `record` and `diagram`. It compiles much less.
programs(
    name = "without_harness",
    srcs = [
        ":client_cli",
        "//node",
    ],
    visibility = ["//visibility:public"],
)

# All that the prompt needs for a cluster of its own: the first build of tools/run.
programs(
    name = "for_prompt",
    srcs = [
        ":client_cli",
        "//node:without_serve/node",
    ],
)

cc_library(
    name = "flags",
    srcs = ["flags.cc"],
    hdrs = ["flags.h"],
    deps = [
        ":calls",
        ":language",
        "//client:core",
        "//client:network",
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/process:short_help",
        "//protocol",
        "//protocol:environment",
        "//third_party:cli11",
    ],
)

# Parses lines into commands, and renders replies as text. Does no I/O.
bundled_library(
    name = "language",
    srcs = [
        "commands/arguments.cc",
        "commands/commands.cc",
        "commands/help.cc",
        "commands/key_commands.cc",
        "commands/line.cc",
        "commands/pasted.cc",
        "commands/suggestion.cc",
        "commands/txn_commands.cc",
        "commands/words.cc",
        "export/key_line.cc",
        "export/key_reader.cc",
        "export/other_formats.cc",
        "output/advice.cc",
        "output/explanation.cc",
        "output/health.cc",
        "output/keys.cc",
        "output/member_progress.cc",
        "output/render.cc",
        "output/replicas.cc",
        "terminal/completion.cc",
        "terminal/escapes.cc",
    ],
    hdrs = [
        "commands/arguments.h",
        "commands/commands.h",
        "commands/help.h",
        "commands/key_commands.h",
        "commands/line.h",
        "commands/pasted.h",
        "commands/suggestion.h",
        "commands/txn_commands.h",
        "commands/words.h",
        "export/key_line.h",
        "export/key_reader.h",
        "export/other_formats.h",
        "output/advice.h",
        "output/asked.h",
        "output/explanation.h",
        "output/health.h",
        "output/keys.h",
        "output/member_progress.h",
        "output/render.h",
        "output/replicas.h",
        "terminal/completion.h",
        "terminal/escapes.h",
    ],
    deps = [
        "//client:core",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:address",
        "//common/net:sockets",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//common/text:spelling",
        "//protocol:codec",
        "//protocol/replica_tree",
        "//third_party:absl",
    ],
)

# Reads input, carries out calls, and waits for their results.
bundled_library(
    name = "calls",
    srcs = [
        "calls.cc",
        "commands/delivery.cc",
        "commands/members_wait.cc",
        "commands/read_ahead.cc",
        "export/importer.cc",
        "export/key_batch.cc",
        "export/large_write.cc",
        "session_file.cc",
        "terminal/bracketed_paste.cc",
        "terminal/history_file.cc",
        "terminal/input.cc",
        "terminal/libedit.cc",
        "terminal/plain_prompt.cc",
        "terminal/pump.cc",
        "terminal/signals.cc",
        "terminal/terminal_input.cc",
        "waiting_caller.cc",
    ],
    hdrs = [
        "caller.h",
        "calls.h",
        "commands/delivery.h",
        "commands/members_wait.h",
        "commands/read_ahead.h",
        "exit_status.h",
        "export/importer.h",
        "export/key_batch.h",
        "export/large_write.h",
        "node_links.h",
        "session_file.h",
        "terminal/background.h",
        "terminal/bare_system.h",
        "terminal/bracketed_paste.h",
        "terminal/history_file.h",
        "terminal/input.h",
        "terminal/libedit.h",
        "terminal/plain_prompt.h",
        "terminal/pump.h",
        "terminal/signals.h",
        "terminal/terminal_input.h",
        "waiting_caller.h",
        "window.h",
    ],
    deps = [
        ":language",
        "//client:core",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/process:interrupt",
        "//common/text",
        "//common/text:files",
        "//protocol",
        "//third_party:absl",
        "//third_party:libedit_headers",
    ],
)

# A session from its first command to its last, with a cluster here or elsewhere.
bundled_library(
    name = "shell",
    srcs = [
        "backup/check.cc",
        "backup/further_pieces.cc",
        "backup/rotation.cc",
        "backup/shell_backup.cc",
        "cluster_control.cc",
        "commands/roll_call.cc",
        "commands/shell.cc",
        "commands/shell_cluster.cc",
        "commands/shell_health.cc",
        "commands/shell_keys.cc",
        "commands/shell_nodes.cc",
        "commands/shell_replicas.cc",
        "commands/shell_requests.cc",
        "commands/shell_status.cc",
        "commands/shell_values.cc",
        "conversation.cc",
        "default_port.cc",
        "export/shell_export.cc",
        "local/harness_program.cc",
        "local/kept_cluster.cc",
        "local/local_cluster.cc",
        "local/local_nodes.cc",
        "local/local_session.cc",
        "local/node_log.cc",
        "local/pace.cc",
        "local/session_transcript.cc",
        "local/timing.cc",
        "lock/descendants.cc",
        "lock/keeper.cc",
        "lock/lock_command.cc",
        "lock/supervisor.cc",
        "output/printer.cc",
        "output/progress_bar.cc",
        "remote/remote_nodes.cc",
        "remote/remote_session.cc",
    ],
    hdrs = [
        "backup/check.h",
        "backup/further_pieces.h",
        "backup/rotation.h",
        "cluster_control.h",
        "commands/roll_call.h",
        "commands/shell.h",
        "conversation.h",
        "default_port.h",
        "local/harness_program.h",
        "local/kept_cluster.h",
        "local/local_cluster.h",
        "local/local_nodes.h",
        "local/local_session.h",
        "local/node_log.h",
        "local/pace.h",
        "local/session_transcript.h",
        "local/timing.h",
        "lock/descendants.h",
        "lock/keeper.h",
        "lock/lock_command.h",
        "lock/supervisor.h",
        "output/printer.h",
        "output/progress_bar.h",
        "remote/remote_nodes.h",
        "remote/remote_session.h",
    ],
    deps = [
        ":calls",
        ":flags",
        ":language",
        "//client",
        "//client:core",
        "//client:network",
        "//cluster",
        "//cluster:node_program",
        "//cluster:temp_dir",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:connection",
        "//common/process",
        "//common/text:files",
        "//protocol",
        "//protocol:backup_pieces",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

sh_test(
    name = "client_test",
    size = "medium",
    srcs = ["client_test.sh"],
    data = [
        ":client_cli",
        "//harness",
        "//node",
    ],
)

python_test(
    name = "plain_node_test",
    data = [
        ":without_harness",
        "//examples/ryw_nodes:nodes",
    ],
)

python_test(
    name = "interrupt_test",
    size = "small",
    data = [
        ":without_harness",
        "//harness",
    ],
)

python_test(
    name = "tools_run_test",
    size = "small",
    data = [
        "//:tools/build.sh",
        "//:tools/progress.py",
        "//:tools/run",
        "//:tools/toolchain.sh",
    ],
)

python_test(
    name = "first_session_test",
    size = "small",
    data = [
        "testing/steady_node.sh",
        ":without_harness",
        "//:README.md",
        "//docs:tutorial.md",
    ],
)

[python_test(
    name = name,
    data = [
        "testing/patient_node.sh",
        "testing/served.py",
        "testing/steady_node.sh",
        ":testing/client_cli",
        ":without_harness",
        "//clients:files" if name == "lock_test" else "//clients:testing/child_clock.py",
        "//cluster:loopback.py",
    ],
    imports = [
        "client_cli/testing",
        "clients/python",
        "clients/testing",
        "cluster",
    ],
) for name in [
    "distance_test",
    "files_test",
    "lock_test",
    "newcomer_test",
    "operations_test",
    "prompt_test",
    "roles_test",
    "script_test",
    "store_test",
]]

cc_library(
    name = "played_caller",
    testonly = True,
    hdrs = ["testing/fake_caller.h"],
    deps = [
        ":calls",
        "//client/testing:fake_endpoints",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = [
        "testing/patient_node.sh",
        "testing/steady_node.sh",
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
        "//cluster:temp_dir",
        "//cluster/testing:fake_node_path",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/testing:await",
        "//common/text/testing:saved_forms",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
