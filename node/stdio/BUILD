# The front end on stdin and stdout: Maelstrom's lines, real or virtual time, and their end.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = [
    "//node/commands:__pkg__",
    "//verification/mutants:__pkg__",
])

bundled_library(
    name = "stdio",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/json",
        "//common/net:clock",
        "//common/posix",
        "//common/text",
        "//common/text:files",
        "//node/disk_workers",
        "//node/host",
        "//node/log_messages",
        "//node/logging",
        "//node/raft",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/storage",
        "//node/storage/files",
        "//node/wire:gateway",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":stdio",
        "//common/base",
        "//node/storage/files",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
