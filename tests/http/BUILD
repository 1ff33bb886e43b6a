# What a node serves over HTTP: the API (docs/http.md), and health, metrics and the live page (docs/monitor.md).

load("//:tools/script_tests.bzl", "script_tests")

MONITORING = {"data": [
    "//docs:manual",
    "//packaging:alerts.yml",
]}

script_tests(
    data = [
        "//:tools/certs",
        "//node",
    ],
    special = {
        "alerts_test": MONITORING,
        "expiry_test": {"data": [
            "//client_cli:without_harness",
            "//common/tls:chains_for_test.sh",
        ]},
        "monitor_test": MONITORING,
        "page_test": {"data": ["//client_cli:without_harness"]},
        "proxies_test": {"data": [
            "//docs:manual",
            "//packaging:nginx.conf",
        ]},
        "rights_test": {"data": ["//client_cli:without_harness"]},
    },
)
