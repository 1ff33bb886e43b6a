load("//:tools/moved.bzl", "moved")

moved(tests = {
    "tests": "//common/json:tests",
})
