# What the releases have stored and offered, checked with today's programs. See README.md.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("//:tools/python_test.bzl", "python_test")

exports_files(
    ["nodes.py"],
    visibility = [
        "//testdata/protocol:__pkg__",
        "//verification/network:__pkg__",
    ],
)

exports_files(
    [
        "2ea0cca/cluster.tar.xz",
        "3293cd5b/cluster.tar.xz",
    ],
    visibility = ["//tests:__subpackages__"],
)

cc_binary(
    name = "example",
    testonly = True,
    srcs = ["3293cd5b/example.cc"],
    deps = ["//client"],
)

cc_binary(
    name = "route_example",
    testonly = True,
    srcs = ["fbbc2ba5/route_example.cc"],
    deps = ["//client"],
)

SHARED = [
    "nodes.py",
    "samples.py",
    "//node",
]

python_test(
    name = "flags_test",
    data = SHARED + [
        "lists/flags.txt",
        "//client_cli",
        "//harness",
    ],
)

python_test(
    name = "stored_test",
    data = SHARED + glob([
        "*/*.tar.xz",
        "*/transcripts/*.jsonl",
    ]) + [
        "offered.py",
        ":example",
        ":route_example",
        "//client_cli",
        "//harness",
    ],
)

python_test(
    name = "upgrade_test",
    data = SHARED + glob(["*/*.tar.xz"]),
)

python_test(
    name = "offered_test",
    data = SHARED + glob(["lists/*.txt"]) + [
        "offered.py",
        "//client_cli",
    ],
)

python_test(
    name = "feed_test",
    data = SHARED + glob([
        "*/compressed.tar.xz",
        "*/feed.jsonl",
        "*/feed_status.json",
    ]) + [
        "//harness",
    ],
)

# It is never cached, because it may have been skipped.
python_test(
    name = "chart_test",
    size = "small",
    data = SHARED + glob([
        "*/*.yaml",
        "*/*chart.txt",
        "*/secrets.json",
    ]) + [
        "chart.py",
        "offered.py",
        "//packaging/helm:files",
        "//packaging/helm:testing/helm.py",
    ],
    needs = [],
    tags = ["external"],
)

[
    python_test(
        name = language.lower() + "_test",
        src = "packages_test.py",
        args = [language],
        data = SHARED + glob([
            "*/*.tar.xz",
            "lists/*.txt",
            "*_lock.*",
            "*_names.*",
            "*_site.*",
        ]) + [
            "offered.py",
            "packages.py",
            "//clients:files",
            "//packaging:server_files",
        ],
        needs = [framework],
        # `tools/test --clients` does not install Fastify.
        tags = ["slow"] if framework == "fastify" else [],
    )
    for language, framework in [
        ("Python", "django"),
        ("JavaScript", "express"),
        ("Fastify", "fastify"),
    ]
]

# The test itself builds the release, so it needs the repository and cannot run in a sandbox.
[
    python_test(
        name = name,
        size = "large",
        timeout = "eternal",
        src = "rolling_test.py",
        args = [release],
        data = SHARED,
        tags = [
            "exclusive",
            "full",
            "local",
        ],
    )
    for name, release in [
        ("rolling_test", "3293cd5b"),
        ("rolling_1d17fce3_test", "1d17fce3"),
        ("rolling_ab4b5c65_test", "ab4b5c65"),
        ("rolling_b30c5f9d_test", "b30c5f9d"),
        ("rolling_426d0031_test", "426d0031"),
        ("rolling_fbbc2ba5_test", "fbbc2ba5"),
        ("rolling_316dc22c_test", "316dc22c"),
        ("rolling_e8bb32c7_test", "e8bb32c7"),
        ("rolling_fbb5706c_test", "fbb5706c"),
        ("rolling_79f7e9b0_test", "79f7e9b0"),
        ("rolling_4135b40f_test", "4135b40f"),
        ("rolling_492a44cc_test", "492a44cc"),
        ("rolling_05b83ef8_test", "05b83ef8"),
        ("rolling_effe706a_test", "effe706a"),
    ]
]
