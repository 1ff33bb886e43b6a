# The Helm chart (docs/containers.md).

load("@rules_shell//shell:sh_test.bzl", "sh_test")

exports_files(
    ["testing/helm.py"],
    visibility = ["//testdata/released:__pkg__"],
)

filegroup(
    name = "files",
    srcs = [
        "application.yaml",
        "sidecar.yaml",
    ] + glob(["tidemark/**"]),
    visibility = ["//visibility:public"],
)

# They are never cached, because they may have been skipped.
sh_test(
    name = "chart_test",
    size = "medium",
    srcs = ["chart_test.py"],
    data = [
        "testing/helm.py",
        ":files",
    ],
    tags = [
        "extended",
        "external",
    ],
)

sh_test(
    name = "pods_test",
    size = "medium",
    srcs = ["pods_test.py"],
    data = [
        "testing/helm.py",
        "testing/pods.py",
        ":files",
        "//client_cli",
        "//clients:files",
        "//cluster:loopback.py",
        "//node",
        "//packaging:compose.yaml",
    ],
    tags = [
        "extended",
        "external",
    ],
)
