# How fast the checkers, the simulator and the explorer are.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_test.bzl", "cc_test")

package(default_visibility = ["//visibility:private"])

# Run it with: bazel run --config=opt //bench/verification:check_benchmark
cc_binary(
    name = "check_benchmark",
    testonly = True,
    srcs = ["check_benchmark.cc"],
    deps = [
        "//harness/check:checkers",
        "//harness/check:testing",
        "//third_party:benchmark_main",
    ],
)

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

# Run it with: bazel run --config=opt //bench/verification:waited
cc_binary(
    name = "waited",
    testonly = True,
    srcs = ["waited.cc"],
    deps = ["//verification/simulation:waits"],
)
