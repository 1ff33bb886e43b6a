# `node certs` and `node token`: what TLS and access need, on a machine without a checkout.

load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "credentials",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//common/tls:issuer",
        "//node/host",
        "//node/net/access",
        "//third_party:absl",
    ],
)
