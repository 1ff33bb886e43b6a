load("@rules_cc//cc:cc_library.bzl", "cc_library")

package(
    default_testonly = True,
    default_visibility = ["//:__subpackages__"],
)

cc_library(
    name = "saved_forms",
    srcs = ["saved_forms.cc"],
    hdrs = ["saved_forms.h"],
    deps = [
        "//common/base",
        "//common/text",
    ],
)
