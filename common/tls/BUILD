# TLS with OpenSSL.

load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//visibility:public"])

# OpenSSL's, likewise.
bundled_library(
    name = "tls",
    srcs = [
        "openssl.cc",
        "openssl.h",
        "sha256.cc",
        "tls.cc",
    ],
    hdrs = [
        "sha256.h",
        "tls.h",
    ],
    deps = [
        "//common/base",
        "//common/net:sockets",
        "//third_party:absl",
        "//third_party:openssl",
    ],
)
