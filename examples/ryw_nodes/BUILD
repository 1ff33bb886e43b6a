filegroup(
    name = "nodes",
    srcs = glob(["*.py"]),
    visibility = [
        "//client_cli:__pkg__",
        "//docs/tests:__pkg__",
        "//harness/run:__pkg__",
        "//packaging:__pkg__",
    ],
)
