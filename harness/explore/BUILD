load("//:tools/moved.bzl", "moved")

moved({
    "explore_benchmark": "//bench/verification:explore_benchmark",
})
