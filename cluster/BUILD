load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = [
    "//client_cli:__subpackages__",
    "//cluster:__subpackages__",
    "//harness:__subpackages__",
])

# What docs/new_case_test.py adds cases to.
filegroup(
    name = "sources",
    srcs = glob([
        "*.cc",
        "*.h",
    ]),
    visibility = ["//docs:__pkg__"],
)

bundled_library(
    name = "cluster",
    srcs = [
        "real_world.cc",
        "virtual_world.cc",
        "world.cc",
    ],
    hdrs = [
        "real_world.h",
        "virtual_world.h",
        "world.h",
    ],
    deps = [
        ":envelope",
        ":network",
        ":process",
        ":service",
        "//node/base",
        "//node/wire/json",
        "//third_party:absl",
    ],
)

cc_library(
    name = "service",
    srcs = ["service.cc"],
    hdrs = ["service.h"],
    deps = [
        "//node/base",
        "//node/wire/json",
    ],
)

bundled_library(
    name = "process",
    srcs = [
        "process.cc",
        "spawn.cc",
    ],
    hdrs = [
        "process.h",
        "spawn.h",
    ],
    deps = [
        ":line_buffer",
        "//node/base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "line_buffer",
    srcs = ["line_buffer.cc"],
    hdrs = ["line_buffer.h"],
)

cc_library(
    name = "network",
    srcs = ["network.cc"],
    hdrs = ["network.h"],
    deps = ["//node/base"],
)

cc_library(
    name = "envelope",
    srcs = ["envelope.cc"],
    hdrs = ["envelope.h"],
    deps = [
        "//node/wire/json",
        "//third_party:absl",
    ],
)

cc_library(
    name = "temp_dir",
    srcs = ["temp_dir.cc"],
    hdrs = ["temp_dir.h"],
    visibility = [
        "//client:__pkg__",
        "//client_cli:__subpackages__",
        "//harness:__subpackages__",
    ],
    deps = [
        "//node/base",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":cluster",
        ":envelope",
        ":line_buffer",
        ":network",
        ":process",
        ":service",
        ":temp_dir",
        "//harness/testing:fake_node_path",
        "//node/base",
        "//node/base:whole_file",
        "//third_party:gtest_main",
    ],
)
