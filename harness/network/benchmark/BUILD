load("//:tools/moved.bzl", "moved")

moved(programs = {
    "beside_etcd": "//bench/cluster:beside_etcd",
    "failover": "//bench/cluster:failover",
    "limits": "//bench/cluster:limits",
    "slow": "//bench/cluster:slow",
})
