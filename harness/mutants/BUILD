load("//:tools/moved.bzl", "moved")

moved(programs = {
    "catch": "//verification/mutants:catch",
    "report": "//verification/mutants:report",
})
