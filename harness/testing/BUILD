load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/python_test.bzl", "python_test")
load("//harness:golden.bzl", "golden_suite")

package(default_visibility = ["//:harness_users"])

# Runs transcripts, and the notation that docs/transcripts.md describes, against fake nodes.
golden_suite(
    srcs = glob(
        ["*.jsonl"],
        exclude = ["real_time.jsonl"],
    ),
    fail_on_warning = True,
    node = "//cluster/testing:fake_node",
)

golden_suite(
    name = "transcripts_in_real_time",
    srcs = ["real_time.jsonl"],
    args = ["--timeout-ms=60000"],
    clock = "real",
    fail_on_warning = True,
    match = "json",
    node = "//cluster/testing:fake_node",
)

sh_test(
    name = "another_repository_test",
    size = "medium",
    timeout = "long",
    srcs = ["another_repository_test.sh"],
    data = ["//harness"],
    tags = [
        "external",  # it reads files of the source tree that are not its data
        "full",
    ],
)

sh_test(
    name = "command_line_test",
    size = "small",
    srcs = ["command_line_test.sh"],
    data = [
        "conversation.jsonl",
        "//cluster/testing:fake_node",
        "//harness",
    ],
)

python_test(
    name = "golden_workflow_test",
    data = [
        "//harness",
        "//node",
    ],
)

python_test(
    name = "warnings_test",
    data = [
        "//harness",
        "//node",
    ],
)

python_test(
    name = "like_maelstrom_test",
    data = [
        "//:tools/like_maelstrom",
        "//harness",
    ],
)

python_test(
    name = "streams_test",
    size = "small",
    data = [
        "//harness",
        "//node",
    ],
)

sh_test(
    name = "setup_test",
    size = "medium",
    srcs = ["setup_test.sh"],
    data = [
        "//:tools/bazel",
        "//:tools/offline_modules",
        "//:tools/setup",
        "//:tools/toolchain.sh",
        "//:tools/which_bazel",
    ],
)

python_test(
    name = "summary_test",
    size = "small",
    data = [
        "//:tools/build.sh",
        "//:tools/progress.py",
        "//:tools/summary.py",
        "//:tools/test",
        "//:tools/toolchain.sh",
        "//:tools/unrun_tests.py",
    ],
)

python_test(
    name = "unrun_tests_test",
    size = "small",
    data = ["//:tools/unrun_tests.py"],
    imports = ["tools"],
)

python_test(
    name = "build_tools_test",
    size = "small",
    data = [
        "//:tools/bazel",
        "//:tools/build.sh",
        "//:tools/progress.py",
        "//:tools/toolchain.sh",
    ],
    imports = ["tools"],
)

sh_test(
    name = "tools_test",
    size = "small",
    srcs = ["tools_test.sh"],
    data = [
        "//:tools/bazel",
        "//:tools/certs",
        "//:tools/demo",
        "//:tools/offline_modules",
        "//:tools/toolchain.sh",
        "//:tools/which_bazel",
    ],
)

python_test(
    name = "review_terminal_test",
    size = "small",
    args = [
        "harness/harness",
        "cluster/testing/fake_node",
        "harness/testing/conversation.jsonl",
    ],
    data = [
        "conversation.jsonl",
        "//cluster/testing:fake_node",
        "//harness",
    ],
)
