load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "no_other_tests")

# The mutants' test reads simulation.md. The examples in golden.md and transcripts.md are run.
exports_files(
    [
        "backup.md",
        "golden.md",
        "simulation.md",
        "transcripts.md",
    ],
    visibility = [
        "//verification/mutants:__pkg__",
        "//verification/programs:__pkg__",
        "//verification/restore:__pkg__",
    ],
)

filegroup(
    name = "manual",
    srcs = glob([
        "*.md",
        "*.png",
        "*.svg",
    ]),
    visibility = [
        "//bench/cluster:__pkg__",
        "//node/monitoring:__pkg__",
        "//node/net/http:__pkg__",
        "//packaging:__pkg__",
    ],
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
        "errors.md",
        "messages.md",
        "protocol.md",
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
] + glob(["*.md"])

# Checks the commands that README and these pages show.
sh_test(
    name = "commands_test",
    size = "small",
    srcs = ["commands_test.sh"],
    args = ["$(location %s)" % page for page in PAGES],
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
        "tutorial.md",
        "//:README.md",
        "//:tool_files",
        "//client_cli",
        "//harness",
        "//node",
        "//node:without_serve/node",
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
    srcs = ["new_case_test.sh"],
    data = ["new_case_test.py"],
    tags = [
        "external",
        "long",
    ],
)

# Checks what design.md says about namespaces. It reads the source tree too.
sh_test(
    name = "namespaces_test",
    size = "small",
    srcs = ["namespaces_test.py"],
    tags = ["external"],
)

no_other_tests()
