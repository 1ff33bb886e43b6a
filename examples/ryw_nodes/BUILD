filegroup(
    name = "nodes",
    srcs = glob(["*.py"]),
    visibility = [
        "//packaging:__pkg__",
        "//tests:__subpackages__",
    ],
)
