# The scripts in tools/.

load("//:tools/script_tests.bzl", "script_tests")

script_tests(
    data = ["//:tool_files"],
    imports = ["tools"],
    special = {"like_maelstrom_test": {"data": ["//harness"]}},
)
