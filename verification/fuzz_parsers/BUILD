load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_tests")

package(
    default_testonly = True,
)

cc_library(
    name = "http",
    srcs = ["http.cc"],
    hdrs = ["http.h"],
    deps = [
        "//common/base",
        "//common/json",
        "//node/net/http",
        "//node/net/http/testing:fake_channel",
        "//protocol:codec",
    ],
)

cc_library(
    name = "parsers",
    srcs = ["parsers.cc"],
    hdrs = ["parsers.h"],
    deps = [
        ":http",
        "//common/base",
        "//common/json",
        "//harness/recording",
        "//node/net/access",
        "//node/net/hello",
        "//node/recorder",
        "//node/wire:gateway",
        "//node/wire/peer",
        "//node/wire/testing:random_messages",
        "//node/wire/testing:sealed_frame",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    tags = ["extended"],
    deps = [
        ":parsers",
        "//common/base",
        "//node/recorder",
        "//third_party:gtest_main",
    ],
)

# Needs clang and --config=fuzz, see fuzzer.cc.
cc_binary(
    name = "fuzzer",
    srcs = ["fuzzer.cc"],
    linkopts = ["-fsanitize=fuzzer"],
    tags = ["manual"],
    deps = [
        ":parsers",
        "//common/base",
    ],
)
