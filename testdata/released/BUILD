# What the releases have stored and offered, checked with today's programs. See README.md.

load("@rules_cc//cc:cc_binary.bzl", "cc_binary")
load("@rules_shell//shell:sh_test.bzl", "sh_test")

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
    "//cluster:loopback.py",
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
    data = SHARED + glob([
        "1d17fce3/*.tar.xz",
        "3293cd5b/*.tar.xz",
        "426d0031/*.tar.xz",
        "426d0031/transcripts/*.jsonl",
        "ab4b5c65/*.tar.xz",
        "b30c5f9d/*.tar.xz",
    ]) + [
        "offered.py",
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

sh_test(
    name = "offered_test",
    size = "medium",
    srcs = ["run.sh"],
    args = ["$(location offered_test.py)"],
    data = SHARED + glob(["*/*.txt"]) + [
        "offered.py",
        "offered_test.py",
        "//client_cli",
    ],
)

sh_test(
    name = "feed_test",
    size = "medium",
    srcs = ["run.sh"],
    args = ["$(location feed_test.py)"],
    data = SHARED + glob([
        "*/feed.jsonl",
        "*/feed_status.json",
    ]) + [
        "feed_test.py",
        "//harness",
    ],
)

# They are never cached, because they may have been skipped.
sh_test(
    name = "chart_test",
    size = "small",
    srcs = ["//clients:testing/run"],
    args = ["$(location chart_test.py)"],
    data = SHARED + glob([
        "*/*.yaml",
        "*/chart.txt",
        "*/secrets.json",
    ]) + [
        "chart.py",
        "chart_test.py",
        "offered.py",
        "//packaging/helm:files",
        "//packaging/helm:testing/helm.py",
    ],
    tags = ["external"],
)

[
    sh_test(
        name = language.lower() + "_test",
        size = "medium",
        srcs = ["//clients:testing/run"],
        args = [
            "--with " + framework,
            "$(location packages_test.py)",
            language,
        ],
        data = SHARED + glob([
            "1d17fce3/*",
            "426d0031/*",
            "ab4b5c65/*",
            "b30c5f9d/*",
            "*_lock.*",
            "*_names.*",
            "*_site.*",
        ]) + [
            "offered.py",
            "packages.py",
            "packages_test.py",
            "//clients:files",
            "//packaging:server_files",
        ],
        # `tools/test` by itself does not install Fastify.
        tags = ["external"] + (["long"] if framework == "fastify" else []),
    )
    for language, framework in [
        ("Python", "django"),
        ("JavaScript", "express"),
        ("Fastify", "fastify"),
    ]
]

# The test itself builds the release, so it needs the repository and cannot run in a sandbox.
[
    sh_test(
        name = name,
        size = "large",
        timeout = "eternal",
        srcs = ["run.sh"],
        args = [
            "$(location rolling_test.py)",
            release,
        ],
        data = SHARED + ["rolling_test.py"],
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
    ]
]
