load("//:tools/moved.bzl", "moved")

moved({
    "catch": "//verification/mutants:catch",
    "report": "//verification/mutants:report",
})
