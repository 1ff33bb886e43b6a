# Tests, on the programs themselves, what all of our programs have in common.

load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/python_test.bzl", "python_test")

package(default_visibility = ["//harness/programs:__pkg__"])

sh_test(
    name = "end_of_input_test",
    size = "medium",
    srcs = ["end_of_input_test.sh"],
    data = [
        "common.sh",
        "//client_cli",
        "//harness",
        "//node",
        "//testdata/histories",
    ],
)

sh_test(
    name = "log_test",
    size = "medium",
    srcs = ["log_test.sh"],
    data = [
        "common.sh",
        "//client_cli",
        "//harness",
        "//node",
        "//testdata/histories",
    ],
)

python_test(
    name = "permissions_test",
    size = "small",
    data = [
        "//client_cli",
        "//harness",
        "//node",
    ],
)

python_test(
    name = "recorded_run_test",
    args = [
        "harness/harness",
        "node/node",
    ],
    data = [
        "gossip_node.py",
        "//harness",
        "//node",
        "//testdata/released:3293cd5b/cluster.tar.xz",
    ],
    tags = ["extended"],
)

sh_test(
    name = "recording_test",
    size = "medium",
    srcs = ["recording_test.sh"],
    data = [
        "common.sh",
        "//client_cli",
        "//harness",
        "//harness/recording:forged",
        "//node",
        "//testdata/histories",
    ],
)

sh_test(
    name = "resources_test",
    size = "medium",
    srcs = ["resources_test.sh"],
    data = [
        "common.sh",
        "//client_cli",
        "//harness",
        "//node",
        "//testdata/histories",
    ],
    tags = ["extended"],
)

sh_test(
    name = "standard_streams_test",
    size = "medium",
    srcs = ["standard_streams_test.sh"],
    data = [
        "common.sh",
        "//client_cli",
        "//harness",
        "//node",
        "//testdata/histories",
    ],
)

# Runs the examples of docs/golden.md and docs/transcripts.md.
sh_test(
    name = "transcript_page_test",
    size = "small",
    srcs = ["transcript_page_test.sh"],
    args = ["$(location transcript_page_test.py)"],
    data = [
        "transcript_page_test.py",
        "//docs:golden.md",
        "//docs:transcripts.md",
        "//harness",
        "//node",
    ],
)

# Follows the recipe of docs/golden.md.
sh_test(
    name = "transcript_recipe_test",
    size = "small",
    srcs = ["transcript_recipe_test.sh"],
    data = [
        "//docs:golden.md",
        "//harness",
        "//node",
    ],
)
