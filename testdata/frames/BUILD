# Frames of each version of the binary protocol that a node speaks, with what they say as JSON.
filegroup(
    name = "frames",
    srcs = glob(["*.txt"]),
    visibility = ["//node/wire/peer:__pkg__"],
)
