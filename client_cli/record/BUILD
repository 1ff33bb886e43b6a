# Turns a session into a transcript.

load("//:tools/bundle.bzl", "bundled_library", "sources")

bundled_library(
    name = "record",
    srcs = sources(),
    compiled_in = "//client_cli/shell",
    visibility = ["//client_cli/local:__pkg__"],
    deps = [
        "//cluster",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//common/text:files",
        "//harness/transcript:patterns",
        "//third_party:absl",
    ],
)
