# The rules for addresses, hellos and links, without I/O. The node and the simulator both run them.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = [
    "//node/commands/network:__pkg__",
    "//node/net:__subpackages__",
    "//node/serve:__pkg__",
    "//verification/mutants:__pkg__",
    "//verification/simulation:__subpackages__",
])

bundled_library(
    name = "links",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/net:address",
        "//node/logging:notice",
        "//node/net/hello",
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
        "//node/net/hello",
        "//node/raft:types",
        "//node/server:interface",
        "//third_party:gtest_main",
    ],
)
