# The tests that hold the pages against the code.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "no_other_tests")

exports_files(
    ["links_test.py"],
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
sh_test(
    name = "commands_test",
    size = "small",
    srcs = ["commands_test.sh"],
    args = ["$(locations %s)" % page for page in PAGES],
    data = [
        "commands_test.py",
        "//:tool_files",
        "//client_cli",
        "//harness",
        "//node",
        "//verification/fuzz_peers",
    ] + PAGES,
)

# Types README and the tutorial at a terminal.
sh_test(
    name = "typed_test",
    size = "medium",
    srcs = ["typed_test.py"],
    data = [
        "//:README.md",
        "//:tool_files",
        "//client_cli",
        "//docs:tutorial.md",
        "//examples/ryw_nodes:nodes",
        "//harness",
        "//node",
        "//node:without_serve/node",
        "//testdata/ryw:transcripts_files",
    ],
)

# It reads the whole source tree, which Bazel does not know as its input. So it is never cached.
sh_test(
    name = "links_test",
    size = "small",
    srcs = ["links_test.py"],
    tags = ["external"],
)

# Checks what CONTRIBUTING.md says about adding a message. It reads the source tree too.
sh_test(
    name = "new_case_test",
    size = "medium",
    timeout = "long",  # it compiles many files, on cores that it shares with other tests
    srcs = ["new_case_test.sh"],
    data = ["new_case_test.py"],
    tags = [
        "external",
        "long",
    ],
    visibility = ["//docs:__pkg__"],
)

# Checks what design.md says about namespaces. It reads the source tree too.
sh_test(
    name = "namespaces_test",
    size = "small",
    srcs = ["namespaces_test.py"],
    tags = ["external"],
)

no_other_tests()
