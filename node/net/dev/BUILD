# The parts of `serve --dev`: its directory, its ports and its processes.

load("//:tools/bundle.bzl", "bundled_library")
load("//:tools/python_test.bzl", "python_test")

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

python_test(
    name = "dev_test",
    data = [
        "//client_cli",
        "//cluster:loopback.py",
        "//docs:tutorial.md",
        "//node",
    ],
    imports = ["cluster"],
)
