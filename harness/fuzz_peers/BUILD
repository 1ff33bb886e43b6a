load("//:tools/moved.bzl", "moved")

moved(programs = {
    "fuzz_peers": "//verification/fuzz_peers",
})
