# The parts of `serve --dev`: its directory, its ports and its processes.

load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "dev",
    srcs = [
        "dev_directory.cc",
        "dev_ports.cc",
        "node_processes.cc",
        "port_holder.cc",
        "port_holder.h",
    ],
    hdrs = [
        "dev_directory.h",
        "dev_ports.h",
        "node_processes.h",
    ],
    deps = [
        "//common/base",
        "//common/net:address",
        "//common/net:clock",
        "//common/net:sockets",
        "//common/text",
        "//node/host",
        "//node/logging",
        "//node/monitoring",
        "//node/storage/files",
        "//node/storage/wal",
        "//third_party:absl",
    ],
)

sh_test(
    name = "dev_test",
    size = "medium",
    srcs = ["//node/net/http/testing:run.sh"],
    args = ["$(location dev_test.py)"],
    data = [
        "dev_test.py",
        "//client_cli",
        "//cluster:loopback.py",
        "//docs:tutorial.md",
        "//node",
    ],
)
