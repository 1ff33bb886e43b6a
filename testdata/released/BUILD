# What the releases have stored and offered, checked with today's programs. See README.md.

exports_files(
    [
        "nodes.py",
        "run.sh",
    ],
    visibility = ["//testdata/protocol:__pkg__"],
)

exports_files(
    ["3293cd5b/cluster.tar.xz"],
    visibility = ["//verification/programs:__pkg__"],
)

cc_binary(
    name = "example",
    testonly = True,
    srcs = ["3293cd5b/example.cc"],
    deps = ["//client"],
)

SHARED = [
    "nodes.py",
    "samples.py",
    "//node",
]

sh_test(
    name = "flags_test",
    size = "medium",
    srcs = ["run.sh"],
    args = ["$(location flags_test.py)"],
    data = SHARED + glob(["*/flags.txt"]) + [
        "flags_test.py",
        "//client_cli",
        "//harness",
    ],
)

sh_test(
    name = "stored_test",
    size = "medium",
    srcs = ["run.sh"],
    args = ["$(location stored_test.py)"],
    data = SHARED + glob(["3293cd5b/*.tar.xz"]) + [
        "stored_test.py",
        ":example",
        "//client_cli",
        "//harness",
    ],
)

sh_test(
    name = "upgrade_test",
    size = "medium",
    srcs = ["run.sh"],
    args = ["$(location upgrade_test.py)"],
    data = SHARED + glob(["*/*.tar.xz"]) + ["upgrade_test.py"],
)

# The test itself builds the release, so it needs the repository and cannot run in a sandbox.
sh_test(
    name = "rolling_test",
    size = "large",
    timeout = "eternal",
    srcs = ["run.sh"],
    args = ["$(location rolling_test.py)"],
    data = SHARED + ["rolling_test.py"],
    tags = [
        "exclusive",
        "full",
        "local",
    ],
)
