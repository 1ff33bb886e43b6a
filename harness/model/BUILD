load("//:tools/moved.bzl", "moved")

moved(tests = {
    "reads_test": "//verification/model:reads_test",
    "reads_full_test": "//verification/model:reads_full_test",
})
