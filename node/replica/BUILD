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
        "connection_check.cc",
        "copy.cc",
        "credits.cc",
        "failback.cc",
        "forwards.cc",
        "freshness.cc",
        "invariants.cc",
        "lazy_copy.cc",
        "polls.cc",
        "read_decision.cc",
        "reads.cc",
        "reads_held.cc",
        "replica.cc",
        "reporter.cc",
        "subscription.cc",
        "upstream.cc",
        "upstreams.cc",
        "upstreams_routing.cc",
    ],
    hdrs = [
        "connection_check.h",
        "copy.h",
        "credits.h",
        "data_limit.h",
        "failback.h",
        "forwards.h",
        "freshness.h",
        "io.h",
        "lag.h",
        "lazy_copy.h",
        "open_request.h",
        "options.h",
        "polls.h",
        "read_decision.h",
        "reads.h",
        "replica.h",
        "reporter.h",
        "subscription.h",
        "upstream.h",
        "upstreams.h",
    ],
    deps = [
        "//common/base",
        "//common/text",
        "//node/kv",
        "//node/raft",
        "//node/server",
        "//node/server:interface",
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
