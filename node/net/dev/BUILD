# The parts of `serve --dev`: its directory, its ports and its processes.

load("//:tools/bundle.bzl", "bundled_library", "sources")
load("//:tools/python_test.bzl", "python_test")

package(default_visibility = ["//:node_users"])

bundled_library(
    name = "dev",
    srcs = sources(),
    compiled_in = "//node/monitoring",
    deps = [
        "//common/base",
        "//common/net:address",
        "//common/net:clock",
        "//common/net:connection",
        "//common/text",
        "//node/host",
        "//node/logging",
        "//node/monitoring:monitoring_headers",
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
