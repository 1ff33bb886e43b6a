load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(
    default_testonly = True,
    default_visibility = ["//visibility:private"],
)

bundled_library(
    name = "fuzzer",
    srcs = sources(exclude = ["main.cc"]),
    deps = [
        "//common/base",
        "//node/host",
        "//node/kv",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server",
        "//node/server:interface",
        "//node/server/testing:cluster",
        "//node/wire:gateway",
        "//node/wire/disk",
        "//node/wire/peer",
        "//node/wire/testing:random_messages",
        "//protocol",
        "//third_party:absl",
    ],
)

# By hand: bazel run --config=opt //verification/fuzz_peers -- --steps=1000000
cc_binary(
    name = "fuzz_peers",
    srcs = ["main.cc"],
    visibility = [
        "//tests/docs:__pkg__",
    ],
    deps = [
        ":fuzzer",
        "//third_party:absl",
    ],
)

# The short form.
sh_test(
    name = "fuzz_peers_test",
    size = "small",
    srcs = ["run.sh"],
    args = ["$(location :fuzz_peers)"],
    data = [":fuzz_peers"],
    tags = ["extended"],
)
