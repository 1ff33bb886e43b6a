load("//:tools/moved.bzl", "moved")

moved(programs = {
    "kill_test": "//verification/crash:kill_test",
})
