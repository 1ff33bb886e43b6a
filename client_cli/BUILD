# The client: `bazel run //client_cli` starts a cluster on this machine and opens a prompt.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_cc//cc:cc_library.bzl", "cc_library")
load(":programs.bzl", "programs")

package(default_visibility = ["//visibility:private"])

cc_binary(
    name = "client_cli",
    data = [
        "//harness",
        "//node",
    ],
    visibility = ["//visibility:public"],
    deps = [":main"],
)

# The same client, with a clock that a test controls.
cc_binary(
    name = "testing/client_cli",
    testonly = True,
    visibility = [
        "//clients:__pkg__",
        "//tests:__subpackages__",
    ],
    deps = [
        ":main",
        ":test_clock",
    ],
)

cc_library(
    name = "test_clock",
    testonly = True,
    srcs = ["testing/test_clock.cc"],
    linkopts = ["-Wl,--wrap=clock_gettime"],
    visibility = ["//client/testing:__pkg__"],
    alwayslink = True,
)

cc_library(
    name = "main",
    srcs = ["main.cc"],
    deps = [
        "//client_cli/backup",
        "//client_cli/flags",
        "//client_cli/local",
        "//client_cli/lock",
        "//client_cli/output",
        "//client_cli/parse",
        "//client_cli/remote",
        "//client_cli/terminal",
        "//common/process",
        "//common/process:interrupt",
        "//packaging/glibc",
    ],
    alwayslink = True,
)

# All that the client needs except for --replayable. It compiles much less.
programs(
    name = "without_harness",
    srcs = [
        ":client_cli",
        "//node",
    ],
    visibility = ["//:__subpackages__"],
)

# All that the prompt needs for a cluster of its own: the first build of tools/run.
programs(
    name = "for_prompt",
    srcs = [
        ":client_cli",
        "//node:without_serve/node",
    ],
    visibility = ["//tests:__subpackages__"],
)

# The same with the harness, for `tools/run --replayable`. The client looks for the harness in its own folder, so a
# second client stands beside a harness that lacks the simulator and the model checker.
programs(
    name = "for_recording",
    srcs = [
        ":replayable/client_cli",
        ":replayable/harness",
        "//node:without_serve/node",
    ],
    visibility = ["//tests:__subpackages__"],
)

cc_binary(
    name = "replayable/client_cli",
    deps = [":main"],
)

cc_binary(
    name = "replayable/harness",
    deps = ["//harness:without_verification_main"],
)

filegroup(
    name = "node_wrappers",
    srcs = glob(["testing/*_node.sh"]),
    visibility = ["//tests:__subpackages__"],
)
