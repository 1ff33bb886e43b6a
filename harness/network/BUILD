load("//:tools/moved.bzl", "moved")

moved(programs = {
    "members_run": "//verification/network:members_run",
    "partition_test": "//verification/network:partition_test",
    "snapshot_benchmark": "//bench/cluster:snapshot_benchmark",
})
