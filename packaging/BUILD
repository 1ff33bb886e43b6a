# What tools/package and tools/install put around the programs.

load("@rules_shell//shell:sh_test.bzl", "sh_test")

exports_files(
    ["alerts.yml"],
    visibility = ["//node/monitoring:__pkg__"],
)

exports_files(
    ["nginx.conf"],
    visibility = ["//node/net/http:__pkg__"],
)

FILES = glob(["**"]) + [
    "//:LICENSE",
    "//:README.md",
    "//:tool_files",
    "//client_cli",
    "//docs:manual",
    "//harness",
    "//node",
]

sh_test(
    name = "package_test",
    size = "medium",
    srcs = ["package_test.py"],
    data = FILES,
)

sh_test(
    name = "manual_test",
    size = "medium",
    srcs = ["manual_test.py"],
    data = FILES + ["//node/monitoring:testing"],
)
