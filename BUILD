# Each program and library has a package of its own; the top level has none.

# Their commands are tried (docs/commands_test.py).
exports_files(
    [
        "CONTRIBUTING.md",
        "README.md",
    ] + glob(["tools/*"]),
    visibility = [
        "//client_cli:__pkg__",
        "//docs:__pkg__",
        "//harness/network:__subpackages__",
        "//harness/testing:__pkg__",
        "//node/net:__pkg__",
    ],
)

filegroup(
    name = "tool_files",
    srcs = glob(["tools/*"]),
    visibility = ["//docs:__pkg__"],
)
