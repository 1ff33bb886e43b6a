load("//:tools/moved.bzl", "moved")

moved({
    "throughput": "//bench/node:throughput",
})
