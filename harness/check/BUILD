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

# The checkers, and the report of all of them on one history.
bundled_library(
    name = "checkers",
    srcs = [
        "digest.h",
        "findings.cc",
        "groups.cc",
        "groups.h",
        "key_range.cc",
        "list_text.cc",
        "log_order.cc",
        "log_order.h",
        "report.cc",
        "search.cc",
        "session_indexes.cc",
        "session_lists.cc",
        "session_values.cc",
        "state.cc",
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
        "written.cc",
    ],
    hdrs = [
        "findings.h",
        "key_range.h",
        "list_text.h",
        "operation.h",
        "report.h",
        "search.h",
        "sessions.h",
        "state.h",
        "transactions.h",
        "versions/versions.h",
        "witness.h",
        "written.h",
    ],
    deps = [
        ":history",
        "//common/base",
        "//common/json",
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
        ":history",
        ":testing",
        "//common/base",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
