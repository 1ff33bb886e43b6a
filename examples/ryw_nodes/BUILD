filegroup(
    name = "nodes",
    srcs = glob(["*.py"]),
    visibility = ["//harness/run:__pkg__"],
)
