# `harness run`: tests any node with real processes, clients and faults.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "sources")
load("//:tools/python_test.bzl", "python_test")

package(default_visibility = ["//:harness_users"])

filegroup(
    name = "scenarios",
    srcs = glob(["scenarios/*.jsonl"]),
)

cc_library(
    name = "built_in_scenarios",
    srcs = ["built_in_scenarios.cc"],
    hdrs = ["built_in_scenarios.h"],
)

genrule(
    name = "make_built_in_scenarios",
    srcs = [":scenarios"],
    outs = ["built_in_scenarios.cc"],
    cmd = """
        {
          echo '#include "harness/run/built_in_scenarios.h"'
          echo 'auto tidemark::run::BuiltInScenarios() -> std::vector<BuiltInScenario> { return {'
          for file in $(SRCS); do
            name=$$(basename $$file .jsonl)
            printf '{"%s", R"~~~(' $${name#*_}; cat $$file; echo ')~~~"},'
          done
          echo '}; }'
        } >$@
    """,
)

bundled_library(
    name = "run",
    srcs = sources(exclude = ["built_in_scenarios.h"]) + [
        "regression_test.cc",  # not a test: it turns a failed run into one
    ],
    hdrs = [
        "options.h",
        "run.h",
    ],
    deps = [
        ":built_in_scenarios",
        "//cluster",
        "//cluster:node_program",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/process",
        "//common/process:interrupt",
        "//common/text",
        "//common/text:files",
        "//common/text:spelling",
        "//harness/check:checkers",
        "//harness/check/formats",
        "//harness/report",
        "//harness/transcript",
        "//harness/workload",
        "//third_party:absl",
    ],
)

[python_test(
    name = name,
    size = "large",
    src = src,
    args = cases.split(" "),
    data = [
        "raft_mistakes.py",
        "run_case.py",
        "slips.py",
        ":scenarios",
        "//examples/ryw_nodes:nodes",
        "//harness",
        "//node",
    ],
    tags = [tag],
) for name, src, cases, tag in [
    ("run_test", "run_test.py", "Run", "extended"),
    ("scenarios_test", "run_test.py", "Scenarios", "slow"),
    ("regression_test", "regression_test.py", "Regression", "slow"),
    ("traits_test", "run_test.py", "Traits", "slow"),
    ("slips_test", "absent_answers_test.py", "Slips", "slow"),
    ("absent_answers_test", "absent_answers_test.py", "Silence Warnings Crashes Causes FixedLeader VirtualClock", "slow"),
]]

python_test(
    name = "checked_transcripts_test",
    data = [
        ":scenarios",
        "//examples/ryw_nodes:nodes",
        "//harness",
        "//node",
    ],
)
