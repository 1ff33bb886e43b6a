load("//:tools/moved.bzl", "moved")

moved({
    "fuzz_peers": "//verification/fuzz_peers",
})
