# `harness run`: tests any node with real processes, clients and faults.

load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "run",
    srcs = glob(
        [
            "*.cc",
            "*.h",
        ],
        exclude = [
            "options.h",
            "program.h",
            "run.h",
        ],
    ),
    hdrs = [
        "options.h",
        "program.h",
        "run.h",
    ],
    deps = [
        "//cluster",
        "//cluster:temp_dir",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//harness/check:checkers",
        "//harness/check:history",
        "//harness/check/formats",
        "//harness/report",
        "//harness/transcript",
        "//third_party:absl",
    ],
)

sh_test(
    name = "run_test",
    size = "medium",
    srcs = ["run_test.py"],
    data = [
        "//examples/ryw_nodes:nodes",
        "//harness",
        "//node",
    ],
    tags = ["extended"],
)
