# The rules for addresses, hellos and links, without I/O. The node and the simulator both run them.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = [
    "//node/net:__subpackages__",
    "//verification/mutants:__pkg__",
    "//verification/simulation:__subpackages__",
])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "links",
    srcs = [
        "heard.cc",
        "link.cc",
        "links.cc",
        "missing_peers.cc",
        "peer.cc",
        "view.cc",
    ],
    hdrs = [
        "context.h",
        "heard.h",
        "link.h",
        "link_types.h",
        "links.h",
        "missing_peers.h",
        "peer.h",
        "view.h",
    ],
    deps = [
        "//common/base",
        "//common/net:address",
        "//node/logging:notice",
        "//node/net:hello",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/wire/peer",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":links",
        "//common/base",
        "//node/net:hello",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:gtest_main",
    ],
)
