# What tools/package and tools/install put around the programs.

load("//:tools/python_test.bzl", "python_test")

# A link to the rules, which are in the chart because Helm reads no file outside it.
exports_files(
    [
        "alerts.yml",
        "nginx.conf",
    ],
    visibility = ["//tests:__subpackages__"],
)

exports_files(
    ["compose.yaml"],
    visibility = ["//packaging/helm:__pkg__"],
)

filegroup(
    name = "server_files",
    srcs = glob(
        ["server/**"],
        exclude = ["**/__pycache__/**"],
    ),
    visibility = [
        "//clients:__pkg__",
        "//examples/go:__pkg__",
        "//tests/released:__pkg__",
    ],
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

filegroup(
    name = "files",
    testonly = True,
    srcs = FILES,
    visibility = ["//tests/hosts:__pkg__"],
)

python_test(
    name = "package_test",
    timeout = "long",
    data = FILES + ["//tests/docs:links_test.py"],
    tags = [
        "extended",
        "no-sanitizers",  # tools/package refuses programs that need a sanitizer's library
    ],
)

python_test(
    name = "completion_test",
    data = [
        "manuals.py",
        "programs.py",
        "//harness",
    ],
)

# It is never cached, because it may have been skipped.
python_test(
    name = "server_test",
    data = FILES,
    tags = [
        "extended",
        "external",
        "no-sanitizers",
    ],
)

# It is never cached, because it may have been skipped. Bazel's sandbox has only one user.
python_test(
    name = "image_test",
    data = FILES,
    tags = [
        "external",
        "no-sandbox",
    ],
)

# It needs a Docker engine, which mounts the test's folders. It is never cached, because it may have been skipped.
python_test(
    name = "docker_test",
    timeout = "eternal",
    data = FILES + [
        "//:.dockerignore",
        "//examples/ryw_nodes:nodes",
        "//testdata/ryw:transcripts_files",
    ],
    tags = [
        "external",
        "full",
        "no-sandbox",
        "no-sanitizers",
    ],
)

# It reads the source tree, which Bazel does not know as its input. So it is never cached.
python_test(
    name = "version_test",
    size = "small",
    tags = ["external"],
)

# It reads the source tree too.
python_test(
    name = "release_test",
    size = "small",
    tags = ["external"],
)
