# Tries what the releases have stored and offered with today's programs. See testdata/released/README.md.

load("//:tools/python_test.bzl", "python_test")

exports_files(
    ["nodes.py"],
    visibility = ["//tests:__subpackages__"],
)

SHARED = [
    "nodes.py",
    "samples.py",
    "//node",
    "//testdata/released",
]

python_test(
    name = "flags_test",
    data = SHARED + [
        "//client_cli",
        "//harness",
    ],
)

python_test(
    name = "stored_test",
    data = SHARED + [
        "offered.py",
        "//client_cli",
        "//harness",
    ],
)

python_test(
    name = "upgrade_test",
    data = SHARED,
)

python_test(
    name = "offered_test",
    data = SHARED + [
        "offered.py",
        "//client_cli",
    ],
)

# It is never cached, because it may have been skipped.
python_test(
    name = "chart_test",
    size = "small",
    data = SHARED + [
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
python_test(
    name = "rolling_test",
    size = "large",
    timeout = "eternal",
    data = SHARED + [
        "//client_cli",
        "//clients:files",
    ],
    tags = [
        "exclusive",
        "full",
        "local",
    ],
)
