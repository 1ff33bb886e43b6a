load("//:tools/moved.bzl", "moved")

moved(
    programs = {
        "catch": "//verification/mutants:catch",
        "report": "//verification/mutants:report",
    },
    tests = {
        "all_mutants": "//verification/mutants:all_mutants",
        "reads_test": "//verification/mutants:reads_test",
    },
)
