# `node certs` and `node token`: what TLS and access need, on a machine without a checkout.

load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:node_users"])

# //node compiles it together with its other sources that include CLI11.
exports_files(
    ["commands.cc"],
    visibility = ["//node:__pkg__"],
)

bundled_library(
    name = "credentials",
    srcs = [
        "files.cc",
    ],
    hdrs = [
        "commands.h",
        "files.h",
    ],
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//common/tls",
        "//common/tls:issuer",
        "//node/host",
        "//node/net:access",
        "//third_party:absl",
        "//third_party:cli11",
    ],
)

sh_test(
    name = "credentials_test",
    size = "small",
    srcs = ["credentials_test.py"],
    data = [
        "//:tools/certs",
        "//:tools/token",
        "//node",
    ],
)
