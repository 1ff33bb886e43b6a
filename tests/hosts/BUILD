# The operator's pages, typed on separate hosts. Hosts boot only with --config=hosts.

load("//:tools/script_tests.bzl", "script_tests")

BOOTS_HOSTS = [
    "external",  # never cached, because the test may have been skipped
    "no-sandbox",  # Bazel's sandbox has one user, and read-only cgroups
    "no-sanitizers",  # tools/package refuses programs that need a sanitizer's library
    "slow",
    "supports-graceful-termination",  # after Ctrl-C, Bazel lets the test remove its cgroup
]

script_tests(
    data = ["//docs:pages"],
    imports = ["tests/hosts"],
    special = {
        "blocks_test": {"data": ["manual_test.py"]},
        "isolation_test": {"tags": BOOTS_HOSTS},
        "manual_test": {
            "data": ["//packaging:files"],
            "tags": BOOTS_HOSTS,
            "timeout": "long",
        },
    },
)
