load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("//:tools/bundle.bzl", "bundled_library")

package(
    default_testonly = True,
    default_visibility = ["//visibility:private"],
)

bundled_library(
    name = "load",
    srcs = [
        "grpc.cc",
        "http.cc",
        "lines.cc",
        "link.cc",
        "load.cc",
        "resp.cc",
        "sessions.cc",
    ],
    hdrs = [
        "dialect.h",
        "link.h",
        "load.h",
        "sessions.h",
    ],
    # The node loads these when it needs them, so //third_party:openssl has only their headers.
    linkopts = [
        "-lssl",
        "-lcrypto",
    ],
    deps = ["//third_party:openssl"],
)

cc_binary(
    name = "generator",
    srcs = ["main.cc"],
    visibility = ["//bench/compare:__pkg__"],
    deps = [
        ":load",
        "//common/process:flags",
    ],
)
