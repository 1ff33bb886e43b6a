load("//:tools/moved.bzl", "moved")

moved(
    programs = {
        "fuzzer": "//verification/fuzz_parsers:fuzzer",
    },
    tests = {
        "tests": "//verification/fuzz_parsers:tests",
    },
)
