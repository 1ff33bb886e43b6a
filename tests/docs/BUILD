# The tests that hold the pages against the code.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("//:tools/script_tests.bzl", "script_tests")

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

# A test that reads the source tree is tagged "external", so that it is never cached.
script_tests(
    data = PAGES + ["//:tool_files"],
    special = {
        "backup_test": {"data": [
            "//client_cli:without_harness",
            "//docs:backup.md",
        ]},
        "application_test": {"data": [
            "//clients:files",
            "//node",
        ]},
        "commands_test": {
            "args": ["$(locations %s)" % page for page in PAGES],
            "data": [
                "//client_cli",
                "//harness",
                "//node",
                "//verification/fuzz_peers",
            ],
        },
        "layers_test": {"tags": ["external"]},
        "links_test": {"tags": ["external"]},
        "namespaces_test": {"tags": ["external"]},
        "new_case_test": {
            "args": ["c++"],
            "tags": [
                "external",
                "full",
            ],
            "timeout": "long",  # it compiles many files, on cores that it shares with other tests
        },
        "typed_test": {"data": [
            "//client_cli",
            "//client_cli:for_recording",
            "//examples/ryw_nodes:nodes",
            "//harness",
            "//node",
            "//testdata/ryw:transcripts_files",
            "//testdata/seed:transcripts_files",
        ]},
    },
)
