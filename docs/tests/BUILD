# The tests that hold the pages against the code.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/python_test.bzl", "python_test")

exports_files(
    [
        "links_test.py",
        "typed_test.py",
    ],
    visibility = ["//packaging:__pkg__"],
)

cc_library(
    name = "page",
    testonly = True,
    srcs = ["page.cc"],
    hdrs = ["page.h"],
)

cc_test(
    name = "protocol_test",
    size = "small",
    srcs = ["protocol_test.cc"],
    data = [
        "//docs:errors.md",
        "//docs:internals/messages.md",
        "//docs:protocol.md",
        "//testdata/protocol:transcripts_files",
    ],
    visibility = ["//docs:__pkg__"],
    deps = [
        ":page",
        "//node/wire/testing:vocabulary",
        "//third_party:gtest_main",
    ],
)

PAGES = [
    "//:CONTRIBUTING.md",
    "//:README.md",
    "//docs:pages",
]

# Checks the commands that README and the pages show.
python_test(
    name = "commands_test",
    size = "small",
    args = ["$(locations %s)" % page for page in PAGES],
    data = [
        "//:tool_files",
        "//client_cli",
        "//harness",
        "//node",
        "//verification/fuzz_peers",
    ] + PAGES,
)

# Types README and the tutorial at a terminal.
python_test(
    name = "typed_test",
    data = [
        "//:README.md",
        "//:tool_files",
        "//client_cli",
        "//docs:pages",
        "//examples/ryw_nodes:nodes",
        "//harness",
        "//node",
        "//node:without_serve/node",
        "//testdata/ryw:transcripts_files",
    ],
)

# It reads the whole source tree, which Bazel does not know as its input. So it is never cached.
python_test(
    name = "links_test",
    size = "small",
    tags = ["external"],
)

# Checks what CONTRIBUTING.md says about adding a message. It reads the source tree too.
python_test(
    name = "new_case_test",
    timeout = "long",  # it compiles many files, on cores that it shares with other tests
    args = ["c++"],
    tags = [
        "external",
        "slow",
    ],
    visibility = ["//docs:__pkg__"],
)

# Checks that a namespace belongs to one top-level folder. It reads the source tree too.
python_test(
    name = "namespaces_test",
    size = "small",
    tags = ["external"],
)
