load("//:tools/moved.bzl", "moved")

moved({
    "fuzzer": "//verification/fuzz_parsers:fuzzer",
})
