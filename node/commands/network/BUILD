# The commands serve, replica and probe, with their flags. `dev` has the parts of `serve --dev`.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

bundled_library(
    name = "network",
    srcs = sources(),
    visibility = ["//node:__pkg__"],
    deps = [
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/net:address",
        "//common/net:clock",
        "//common/net:connection",
        "//common/posix",
        "//common/process",
        "//common/process:cli_app",
        "//common/text",
        "//common/tls",
        "//node/commands",
        "//node/flags",
        "//node/flags:settings",
        "//node/host",
        "//node/logging",
        "//node/memory",
        "//node/monitoring",
        "//node/net",
        "//node/net/hello",
        "//node/net/peers/links",
        "//node/serve",
        "//node/storage",
        "//node/storage/files",
        "//node/storage/wal",
        "//protocol",
        "//third_party:absl",
        "//third_party:cli11",
    ],
    alwayslink = True,
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":network",
        "//third_party:cli11",
        "//third_party:gtest_main",
    ],
)
