load("//:tools/bundle.bzl", "bundled_library", "bundled_tests")
load("//:tools/moved.bzl", "moved")

package(default_visibility = ["//:harness_users"])

bundled_library(
    name = "history",
    srcs = [
        "describe.cc",
        "history.cc",
    ],
    hdrs = [
        "describe.h",
        "history.h",
        "violation.h",
    ],
    deps = [
        "//common/base",
        "//common/text",
        "//third_party:absl",
    ],
)

# What the checkers have in common.
bundled_library(
    name = "common",
    srcs = [
        "findings.cc",
        "key_range.cc",
        "list_text.cc",
        "state.cc",
        "written.cc",
    ],
    hdrs = [
        "findings.h",
        "key_range.h",
        "list_text.h",
        "operation.h",
        "state.h",
        "written.h",
    ],
    visibility = [
        "//harness/check:__subpackages__",
        "//verification/safety:__pkg__",
        "//verification/simulation:__pkg__",
    ],
    deps = [
        ":history",
        "//common/base",
        "//common/json",
        "//third_party:absl",
    ],
)

# The checkers, and the report of all of them on one history.
bundled_library(
    name = "checkers",
    srcs = [
        "digest.h",
        "groups.cc",
        "groups.h",
        "log_order.cc",
        "log_order.h",
        "report.cc",
        "search.cc",
        "session_indexes.cc",
        "session_lists.cc",
        "session_values.cc",
        "timeline.cc",
        "timeline.h",
        "transactions.cc",
        "unplaced.cc",
        "unplaced.h",
        "versions/key_log.cc",
        "versions/key_log.h",
        "versions/listings.cc",
        "versions/listings.h",
        "versions/versions.cc",
        "witness.cc",
    ],
    hdrs = [
        "report.h",
        "search.h",
        "sessions.h",
        "transactions.h",
        "versions/versions.h",
        "witness.h",
    ],
    deps = [
        ":common",
        ":history",
        "//common/base",
        "//third_party:absl",
    ],
)

bundled_library(
    name = "testing",
    testonly = True,
    srcs = [
        "testing/permutations.cc",
        "testing/random_history.cc",
    ],
    hdrs = [
        "testing/build_history.h",
        "testing/permutations.h",
        "testing/random_history.h",
    ],
    deps = [
        ":history",
        "//common/base",
    ],
)

moved(programs = {
    "check_benchmark": "//bench/verification:check_benchmark",
})

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":checkers",
        ":common",
        ":history",
        ":testing",
        "//common/base",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
