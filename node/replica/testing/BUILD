load("//:tools/bundle.bzl", "bundled_library", "sources")

package(
    default_testonly = True,
    default_visibility = ["//node/replica:__pkg__"],
)

bundled_library(
    name = "fleet",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/json",
        "//node/replica",
        "//node/server/testing:cluster",
        "//node/server/testing:queries",
        "//node/wire:gateway",
        "//protocol",
        "//protocol:codec",
        "//third_party:gtest_main",
    ],
)
