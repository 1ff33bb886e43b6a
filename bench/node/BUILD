load("@rules_cc//cc:cc_binary.bzl", "cc_binary")

cc_binary(
    name = "throughput",
    srcs = ["throughput.cc"],
    args = ["$(location //node)"],
    data = ["//node"],
    visibility = [
        "//bench/cluster:__pkg__",
    ],
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)
