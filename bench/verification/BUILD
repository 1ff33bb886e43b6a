# How fast the simulator and the explorer are.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_test.bzl", "cc_test")

package(default_visibility = ["//visibility:private"])

# Run it with: bazel test --config=opt --config=full --test_output=all
cc_test(
    name = "explore_benchmark",
    size = "large",
    srcs = ["explore_benchmark.cc"],
    tags = [
        "exclusive",
        "full",
    ],
    deps = [
        "//common/process",
        "//verification/explore:explorer",
    ],
)

# Run it with: bazel run --config=opt //bench/verification:speed
cc_binary(
    name = "speed",
    srcs = ["speed.cc"],
    deps = [
        "//verification/simulation",
        "//verification/simulation:campaign",
    ],
)
