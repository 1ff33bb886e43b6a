load("//:tools/python_test.bzl", "python_test")

exports_files(
    ["stack.py"],
    visibility = [
        "//clients:__pkg__",
        "//examples/go:__pkg__",
    ],
)

exports_files(
    ["run"],
    visibility = ["//tests/tools:__pkg__"],
)

# It is never cached, because it may have been skipped.
python_test(
    name = "page_test",
    data = [
        "app.py",
        "page.html",
        "run",
        "serve.py",
        "stack.py",
        "//clients:files",
        "//cluster:loopback.py",
        "//node",
    ],
    needs = [
        "haproxy",
        "chromium",
    ],
)
