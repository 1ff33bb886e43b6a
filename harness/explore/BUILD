load("//:tools/moved.bzl", "moved")

moved(tests = {
    "explore_benchmark": "//bench/verification:explore_benchmark",
    "searches_full_test": "//verification/explore:searches_full_test",
})
