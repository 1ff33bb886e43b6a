# Tests of how `harness run` and its workloads judge replies, on a clock that the tests control.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_tests")

cc_library(
    name = "fakes",
    testonly = True,
    hdrs = [
        "fake_transport.h",
        "outcomes.h",
    ],
    deps = [
        "//cluster",
        "//cluster/testing:fake_node_path",
        "//common/base",
        "//common/json",
        "//harness/run",
        "//harness/workload",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":fakes",
        "//cluster",
        "//harness/run",
        "//harness/workload",
        "//third_party:gtest_main",
    ],
)
