load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")

# A program that depends on this runs with glibc 2.34, even if it is built with a newer one.
cc_library(
    name = "glibc",
    srcs = ["replacements.cc"],
    linkopts = ["-Wl,--wrap=" + name for name in [
        "__isoc23_strtol",
        "__isoc23_strtoll",
        "__isoc23_strtoul",
        "__isoc23_strtoull",
        "__isoc23_wcstol",
        "_dl_find_object",
        "arc4random",
    ]],
    visibility = [
        "//client_cli:__pkg__",
        "//harness:__pkg__",
        "//node:__pkg__",
    ],
    alwayslink = True,
)

cc_test(
    name = "replacements_test",
    size = "small",
    srcs = ["replacements_test.cc"],
    deps = [
        ":glibc",
        "//third_party:gtest_main",
    ],
)
