load("@rules_shell//shell:sh_test.bzl", "sh_test")

# It is never cached, because it may have been skipped.
sh_test(
    name = "pages_test",
    size = "large",
    srcs = ["//clients:testing/run"],
    args = [
        "--with next",
        "examples/nextjs/pages_test.py",
    ],
    data = glob(["app/**"]) + [
        "package.json",
        "pages_test.py",
        "//clients:files",
        "//cluster:loopback.py",
        "//node",
    ],
    tags = [
        "external",
        "long",
    ],
)
