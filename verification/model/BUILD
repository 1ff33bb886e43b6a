load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "sources")

# A model of rounds, reads and tokens that shares no code with the product: see docs/internals/exploration.md.
bundled_library(
    name = "model",
    srcs = sources(),
)

cc_test(
    name = "reads_test",
    size = "medium",
    srcs = ["reads_test.cc"],
    tags = ["full"],
    deps = [
        ":model",
        "//third_party:gtest_main",
    ],
)

# Explores larger bounds exhaustively: bazel test --config=full --test_output=all
cc_test(
    name = "reads_full_test",
    size = "large",
    srcs = ["reads_full_test.cc"],
    tags = ["full"],
    deps = [
        ":model",
        "//third_party:gtest_main",
    ],
)
