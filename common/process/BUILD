load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")

package(default_visibility = ["//visibility:public"])

cc_library(
    name = "standard_streams",
    srcs = ["standard_streams.cc"],
    hdrs = ["standard_streams.h"],
    deps = ["//common/base"],
)

cc_library(
    name = "program",
    srcs = [
        "program.cc",
    ],
    hdrs = [
        "command_line.h",
        "program.h",
    ],
    deps = [
        ":help_text",
        ":standard_streams",
        ":typed_values",
        "//common/base",
        "//common/text",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

cc_library(
    name = "help_text",
    srcs = ["help_text.cc"],
    hdrs = ["help_text.h"],
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)

cc_library(
    name = "names",
    srcs = ["names.cc"],
    hdrs = ["names.h"],
    deps = ["//common/text"],
)

cc_library(
    name = "typed_values",
    srcs = ["typed_values.cc"],
    hdrs = ["typed_values.h"],
    deps = [
        "//common/base",
        "//common/text",
    ],
)

cc_library(
    name = "workspace_path",
    srcs = ["workspace_path.cc"],
    hdrs = ["workspace_path.h"],
    deps = [
        ":names",
        "//common/base",
        "//common/text",
    ],
)

cc_library(
    name = "progress",
    srcs = ["progress.cc"],
    hdrs = ["progress.h"],
    linkopts = ["-pthread"],
    deps = [
        "//common/base",
        "//common/text",
    ],
)

cc_library(
    name = "counts",
    hdrs = ["counts.h"],
    deps = ["//third_party:cli11"],
)

cc_library(
    name = "processors",
    srcs = [
        "cgroup.cc",
        "cgroup.h",
        "memory.cc",
        "processors.cc",
    ],
    hdrs = [
        "memory.h",
        "processors.h",
    ],
)

cc_test(
    name = "processors_test",
    size = "small",
    srcs = ["processors_test.cc"],
    deps = [
        ":processors",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "flags",
    srcs = ["flags.cc"],
    hdrs = ["flags.h"],
    deps = ["//third_party:cli11"],
)

cc_library(
    name = "cli_app",
    hdrs = ["cli_app.h"],
)
