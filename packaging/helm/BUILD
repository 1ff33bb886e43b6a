# The Helm chart (docs/containers.md).

load("//:tools/python_test.bzl", "python_test")

exports_files(
    ["testing/helm.py"],
    visibility = ["//tests/released:__pkg__"],
)

filegroup(
    name = "files",
    srcs = [
        "application.yaml",
        "sidecar.yaml",
    ] + glob(["tidemark/**"]),
    visibility = ["//:__subpackages__"],
)

# They are never cached, because they may have been skipped.
python_test(
    name = "chart_test",
    data = [
        "testing/helm.py",
        ":files",
    ],
    tags = [
        "extended",
        "external",
    ],
)

python_test(
    name = "upgrade_test",
    data = [
        "testing/helm.py",
        ":files",
        "//docs:containers.md",
    ],
    tags = [
        "extended",
        "external",
    ],
)

python_test(
    name = "pods_test",
    data = [
        "testing/helm.py",
        "testing/pods.py",
        ":files",
        "//client_cli",
        "//clients:files",
        "//node",
        "//packaging:compose.yaml",
    ],
    tags = [
        "extended",
        "external",
    ],
)
