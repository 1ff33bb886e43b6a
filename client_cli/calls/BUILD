# Carries out calls to the nodes, and waits for their results.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "calls",
    srcs = sources(),
    compiled_in = "//client_cli/session",
    visibility = [
        "//client_cli/backup:__pkg__",
        "//client_cli/commands:__pkg__",
        "//client_cli/export:__pkg__",
        "//client_cli/local:__pkg__",
        "//client_cli/remote:__pkg__",
        "//client_cli/session:__pkg__",
        "//client_cli/shell:__pkg__",
    ],
    deps = [
        "//client:core",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/terminal",
        "//common/base",
        "//common/net:address",
        "//common/process",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":calls",
        ":fake_caller",
        "//client:core",
        "//client_cli/local",
        "//client_cli/output",
        "//client_cli/terminal",
        "//cluster",
        "//cluster/testing:fake_node_path",
        "//common/base",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "fake_caller",
    testonly = True,
    hdrs = ["testing/fake_caller.h"],
    deps = [
        ":calls",
        "//client/testing:fake_endpoints",
    ],
)
