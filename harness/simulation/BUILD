load("//:tools/moved.bzl", "moved")

moved(
    programs = {
        "speed": "//bench/verification:speed",
        "waited": "//bench/verification:waited",
        "many_leader_kills_test": "//verification/simulation:many_leader_kills_test",
    },
    tests = {
        "many_seeds_test": "//verification/simulation:many_seeds_test",
    },
)
