load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(
    default_testonly = True,
    default_visibility = ["//:node_users"],
)

bundled_library(
    name = "cluster",
    srcs = sources(exclude = [
        "queries.h",
        "sessions.h",
    ]),
    deps = [
        "//common/base",
        "//node/host",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/wire/disk",
        "//third_party:absl",
    ],
)

cc_library(
    name = "sessions",
    hdrs = ["sessions.h"],
    deps = [
        ":cluster",
        "//node/kv:command",
        "//node/server:interface",
        "//protocol",
        "//third_party:gtest_main",
    ],
)

cc_library(
    name = "queries",
    hdrs = ["queries.h"],
    deps = [
        ":sessions",
        "//common/base",
    ],
)
