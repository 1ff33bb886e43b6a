# A session with a running cluster.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "remote",
    srcs = sources(),
    compiled_in = "//client_cli/shell",
    visibility = [
        "//client_cli:__pkg__",
        "//client_cli/lock:__pkg__",
    ],
    deps = [
        "//client",
        "//client:core",
        "//client_cli/calls",
        "//client_cli/flags",
        "//client_cli/parse",
        "//client_cli/shell:shell_headers",
        "//client_cli/terminal",
        "//common/base",
        "//common/base:status_text",
        "//common/net:clock",
        "//common/net:connection",
        "//common/text",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "medium",
    data = [
        "//client_cli:testing/client_cli",
        "//client_cli:without_harness",
    ],
    deps = [
        "//client/testing:fake_node",
        "//cluster",
        "//common/base",
        "//common/json",
        "//common/testing:await",
        "//common/text/testing:saved_forms",
        "//third_party:gtest_main",
    ],
)
