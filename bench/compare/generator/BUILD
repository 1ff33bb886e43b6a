load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(
    default_testonly = True,
    default_visibility = ["//visibility:private"],
)

bundled_library(
    name = "load",
    srcs = sources(exclude = ["main.cc"]),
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
