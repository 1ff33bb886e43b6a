# What a node keeps on its disk: records, and the state in snapshots.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "moved")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "disk",
    srcs = [
        "binary.cc",
        "record_text.cc",
        "state_codec.cc",
    ],
    hdrs = [
        "binary.h",
        "record_fields.h",
        "record_text.h",
        "state_codec.h",
        "state_fields.h",
    ],
    deps = [
        "//common/base",
        "//common/json",
        "//node/kv:command",
        "//node/raft:types",
        "//node/server:interface",
        "//node/wire/peer",
        "//protocol:fields",
        "//third_party:absl",
    ],
)

moved(programs = {
    "state_benchmark": "//bench/node:state_benchmark",
})

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":disk",
        "//common/base",
        "//common/json",
        "//node/kv",
        "//node/kv:command",
        "//node/wire/testing:random_messages",
        "//protocol",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
