# A read replica without I/O.

load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")

package(default_visibility = ["//:node_users"])

# What a mutant is made of.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "replica",
    srcs = [
        "copy.cc",
        "coverage.cc",
        "forwards.cc",
        "freshness.cc",
        "reads.cc",
        "replica.cc",
        "subscription.cc",
        "upstreams.cc",
    ],
    hdrs = [
        "copy.h",
        "coverage.h",
        "forward_reason.h",
        "forwards.h",
        "freshness.h",
        "io.h",
        "options.h",
        "reads.h",
        "replica.h",
        "subscription.h",
        "upstreams.h",
    ],
    deps = [
        "//common/base",
        "//node/kv",
        "//node/server",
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
        ":replica",
        "//common/base",
        "//node/replica/testing:fleet",
        "//node/server",
        "//protocol",
        "//third_party:gtest_main",
    ],
)
