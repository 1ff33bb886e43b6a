# `harness run`: tests any node with real processes, clients and faults.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "sources")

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
        "//common/posix",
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
