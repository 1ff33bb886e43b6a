# Histories for `harness check`: some in our own format, some in those of Jepsen, Maelstrom and
# Knossos.
filegroup(
    name = "histories",
    srcs = glob([
        "*.edn",
        "*.history",
    ]),
    visibility = [
        "//harness:__subpackages__",
        "//tests:__subpackages__",
    ],
)
