load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = [
    "//:harness_users",
    "//client:__pkg__",
    "//client_cli:__subpackages__",
    "//cluster:__subpackages__",
])

exports_files(
    ["loopback.py"],
    visibility = ["//:__subpackages__"],
)

NODE_PROGRAM = sources([
    "node_command.*",
    "node_program.*",
])

bundled_library(
    name = "cluster",
    srcs = sources(exclude = NODE_PROGRAM),
    deps = [
        "//common/base",
        "//common/json",
        "//common/posix",
        "//common/text",
        "//common/text:files",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "node_program",
    srcs = NODE_PROGRAM,
    deps = [
        "//common/base",
        "//common/process",
        "//third_party:absl",
    ],
)

# By itself, because .ci/bazel7 compiles it a second time.
cc_test(
    name = "node_program_test",
    size = "small",
    srcs = ["node_program_test.cc"],
    deps = [
        ":node_program",
        "//third_party:gtest_main",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    exclude = ["node_program_test.cc"],
    deps = [
        ":cluster",
        "//cluster/testing:fake_node_path",
        "//common/base",
        "//common/text:files",
        "//third_party:gtest_main",
    ],
)
