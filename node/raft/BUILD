load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

# The list of mutants quotes the assertions in this file.
exports_files(
    ["invariants.cc"],
    visibility = ["//verification/mutants:__pkg__"],
)

TYPES = sources([
    "events.h",
    "log_cursor.h",
    "messages.*",
    "snapshot.h",
    "types.*",
])

bundled_library(
    name = "types",
    srcs = TYPES,
    deps = [
        "//common/base",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "raft",
    srcs = sources(exclude = TYPES),
    deps = [
        ":types",
        "//common/base",
        "//protocol",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    visibility = ["//verification/mutants:__pkg__"],
    deps = [
        ":raft",
        ":types",
        "//common/base",
        "//node/raft/testing:members",
        "//node/raft/testing:node_under_test",
        "//node/raft/testing:snapshots",
        "//third_party:gtest_main",
    ],
)
