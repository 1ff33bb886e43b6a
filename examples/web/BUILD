load("@rules_shell//shell:sh_test.bzl", "sh_test")

exports_files(
    ["stack.py"],
    visibility = ["//clients:__pkg__"],
)

# It is never cached, because it may have been skipped.
sh_test(
    name = "page_test",
    size = "medium",
    srcs = ["//clients:testing/run"],
    args = [
        "--with haproxy --with chromium",
        "examples/web/page_test.py",
    ],
    data = [
        "app.py",
        "page.html",
        "page_test.py",
        "run",
        "serve.py",
        "stack.py",
        "//clients:files",
        "//cluster:loopback.py",
        "//node",
    ],
    tags = ["external"],
)
