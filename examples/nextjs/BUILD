load("//:tools/python_test.bzl", "python_test")

# It is never cached, because it may have been skipped.
python_test(
    name = "pages_test",
    size = "large",
    data = glob(["app/**"]) + [
        "instrumentation.ts",
        "package.json",
        "//clients:files",
        "//node",
    ],
    needs = ["next"],
    tags = ["slow"],
)
