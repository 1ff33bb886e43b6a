load("//:tools/python_test.bzl", "python_test")

python_test(
    name = "go_test",
    data = glob(["**/*.go"]) + [
        "README.md",
        "go.mod",
        "//:tools/certs",
        "//:tools/token",
        "//clients:files",
        "//docs:any-language.md",
        "//examples/web:stack.py",
        "//node",
        "//packaging:server_files",
    ],
    needs = ["go"],
    tags = ["slow"],
)
