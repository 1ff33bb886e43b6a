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

cc_library(
    name = "counts",
    hdrs = ["counts.h"],
    deps = ["//third_party:cli11"],
)

cc_library(
    name = "status_text",
    hdrs = ["status_text.h"],
    deps = ["//third_party:absl"],
)

cc_library(
    name = "processors",
    srcs = ["processors.cc"],
    hdrs = ["processors.h"],
)

cc_library(
    name = "xml_text",
    srcs = ["xml_text.cc"],
    hdrs = ["xml_text.h"],
)

cc_library(
    name = "flags",
    srcs = ["flags.cc"],
    hdrs = ["flags.h"],
    deps = ["//third_party:cli11"],
)
