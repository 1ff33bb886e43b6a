load("//:tools/moved.bzl", "moved")

moved({
    "kill_test": "//verification/crash:kill_test",
})
