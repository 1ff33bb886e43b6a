load("//:tools/moved.bzl", "moved")

moved(programs = {
    "explore_benchmark": "//bench/verification:explore_benchmark",
})
