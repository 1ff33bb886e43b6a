# TLS with OpenSSL.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:__subpackages__"])

exports_files(
    ["chains_for_test.sh"],
    visibility = ["//tests/http:__pkg__"],
)

bundled_library(
    name = "tls",
    srcs = sources(exclude = ["issuer.*"]),
    compiled_in = "//common/net:connection",
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/net:connection_headers",
        "//common/text:files",
        "//third_party:absl",
        "//third_party:openssl",
    ],
)

cc_library(
    name = "issuer",
    srcs = [
        "issuer.cc",
        "openssl.h",
    ],
    hdrs = ["issuer.h"],
    deps = [
        ":tls",
        "//common/base",
        "//third_party:absl",
        "//third_party:openssl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    data = ["chains_for_test.sh"],
    deps = [
        ":tls",
        "//common/base",
        "//common/base:status_text",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
