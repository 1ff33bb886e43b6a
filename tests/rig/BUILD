# It depends on no program, so that a test builds only those that it names.
filegroup(
    name = "rig",
    srcs = glob([
        "*.py",
        "*.sh",
    ]) + ["//cluster:loopback.py"],
    visibility = ["//:__subpackages__"],
)
