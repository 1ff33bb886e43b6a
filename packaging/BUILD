# What tools/package and tools/install put around the programs.

load("@rules_shell//shell:sh_test.bzl", "sh_test")

# A link to the rules, which are in the chart because Helm reads no file outside it.
exports_files(
    ["alerts.yml"],
    visibility = ["//node/monitoring:__pkg__"],
)

exports_files(
    ["compose.yaml"],
    visibility = ["//packaging/helm:__pkg__"],
)

exports_files(
    ["nginx.conf"],
    visibility = ["//node/net/http:__pkg__"],
)

filegroup(
    name = "server_files",
    srcs = glob(
        ["server/**"],
        exclude = ["**/__pycache__/**"],
    ),
    visibility = ["//testdata/released:__pkg__"],
)

FILES = glob(
    ["**"],
    exclude = ["**/__pycache__/**"],
) + [
    "//:Dockerfile",
    "//:LICENSE",
    "//:README.md",
    "//:tool_files",
    "//client_cli",
    "//clients:files",
    "//docs:manual",
    "//harness",
    "//node",
    "//packaging/helm:files",
]

sh_test(
    name = "package_test",
    size = "medium",
    srcs = ["package_test.py"],
    data = FILES + ["//docs/tests:links_test.py"],
    tags = [
        "extended",
        "no-sanitizers",  # tools/package refuses programs that need a sanitizer's library
    ],
)

sh_test(
    name = "manual_test",
    size = "medium",
    srcs = ["manual_test.py"],
    data = FILES + ["//node/monitoring:testing"],
    tags = [
        "extended",
        "no-sanitizers",
    ],
)

# It is never cached, because it may have been skipped.
sh_test(
    name = "server_test",
    size = "medium",
    srcs = ["server_test.py"],
    data = FILES + ["//cluster:loopback.py"],
    tags = [
        "extended",
        "external",
        "no-sanitizers",
    ],
)

# It is never cached, because it may have been skipped. Bazel's sandbox has only one user.
sh_test(
    name = "image_test",
    size = "medium",
    srcs = ["image_test.py"],
    data = FILES + ["//cluster:loopback.py"],
    tags = [
        "external",
        "no-sandbox",
    ],
)

# It reads the source tree, which Bazel does not know as its input. So it is never cached.
sh_test(
    name = "version_test",
    size = "small",
    srcs = ["version_test.py"],
    tags = ["external"],
)

# It reads the source tree too.
sh_test(
    name = "release_test",
    size = "small",
    srcs = ["release_test.py"],
    tags = ["external"],
)
