load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = [
    "//:harness_users",
    "//client_cli:__subpackages__",
    "//cluster:__subpackages__",
])

exports_files(
    ["loopback.py"],
    visibility = ["//:__subpackages__"],
)

bundled_library(
    name = "cluster",
    srcs = [
        "bad_line.cc",
        "entry_holds.cc",
        "envelope.cc",
        "fault.cc",
        "fault_log.cc",
        "fault_state.cc",
        "fields.cc",
        "network.cc",
        "process.cc",
        "real_world.cc",
        "service.cc",
        "spawn.cc",
        "virtual_world.cc",
        "world.cc",
    ],
    hdrs = [
        "bad_line.h",
        "entry_holds.h",
        "envelope.h",
        "fault.h",
        "fault_log.h",
        "fault_state.h",
        "fields.h",
        "network.h",
        "process.h",
        "real_world.h",
        "service.h",
        "spawn.h",
        "virtual_world.h",
        "world.h",
    ],
    deps = [
        "//common/base",
        "//common/json",
        "//common/text",
        "//common/text:file_name",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "temp_dir",
    srcs = ["temp_dir.cc"],
    hdrs = ["temp_dir.h"],
    visibility = [
        "//:harness_users",
        "//client:__pkg__",
        "//client_cli:__subpackages__",
        "//cluster/testing:__pkg__",
    ],
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "node_program",
    srcs = [
        "node_command.cc",
        "node_program.cc",
    ],
    hdrs = [
        "node_command.h",
        "node_program.h",
    ],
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
    deps = [
        ":cluster",
        ":temp_dir",
        "//cluster/testing:fake_node_path",
        "//common/base",
        "//common/text:files",
        "//third_party:gtest_main",
    ],
)
