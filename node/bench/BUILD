load("//:tools/moved.bzl", "moved")

moved(programs = {
    "throughput": "//bench/node:throughput",
})
