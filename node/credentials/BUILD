# `node certs` and `node token`: what TLS and access need, on a machine without a checkout.

load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

# //node compiles it together with its other sources that include CLI11.
exports_files(
    ["commands.cc"],
    visibility = ["//node:__pkg__"],
)

bundled_library(
    name = "credentials",
    srcs = sources(exclude = ["commands.cc"]),
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//common/tls:issuer",
        "//node/host",
        "//node/net:roles",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)
