load("//:tools/moved.bzl", "moved")

moved(programs = {
    "fuzzer": "//verification/fuzz_parsers:fuzzer",
})
