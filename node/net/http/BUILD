# The front end for HTTP (docs/http.md).

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:node_users"])

# By itself, because Beast takes the compiler several seconds.
cc_library(
    name = "parser",
    srcs = ["parser.cc"],
    hdrs = [
        "parser.h",
        "request.h",
    ],
    visibility = ["//visibility:private"],
    deps = [
        "//common/base",
        "//third_party:boost",
    ],
)

genrule(
    name = "make_openapi",
    srcs = ["openapi.json"],
    outs = ["openapi.cc"],
    cmd = """{
        echo '#include "node/net/http/openapi.h"'
        printf 'const std::string_view tidemark::http::kOpenApiJson = R"json('; cat $<; echo ')json";'
    } >$@""",
    visibility = ["//visibility:private"],
)

cc_library(
    name = "openapi",
    srcs = ["openapi.cc"],
    hdrs = ["openapi.h"],
    visibility = ["//visibility:private"],
)

# Bytes become requests of the protocol, and replies become bytes. It does no I/O.
bundled_library(
    name = "http",
    srcs = sources(exclude = [
        "openapi.h",
        "parser.*",
        "request.h",
    ]),
    deps = [
        ":openapi",
        ":parser",
        "//common/base",
        "//common/json",
        "//common/text",
        "//node/net/access",
        "//protocol",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    deps = [
        ":http",
        "//common/base",
        "//node/net/http/testing:fake_channel",
        "//third_party:gtest_main",
    ],
)
