"""Computes what a fleet serves with 5 % writes if each process has a core of its own.

A write costs less at a higher rate, because more writes share a batch. So each role's cost is measured at several rates,
and is taken at the rate that the result implies.
"""
import itertools
import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

READS_PER_WRITE = 19
FOLLOWERS = 2
ROLES = "leader", "follower", "replica", "subscriber"  # the last is what an upstream spends on each replica that it feeds

Point = Mapping[str, float]  # a `rate` of writes, and the cores that each role uses for it


class Capacity(NamedTuple):
    reads: float
    writes: float
    busiest: str


def upper_tier(replicas: int) -> int:
    """How many of them follow the followers."""
    return min(replicas, max(FOLLOWERS, replicas // 8))


def cores(points: Sequence[Point], role: str, rate: float) -> float:
    """Interpolates. Outside the measured rates, a write costs as much as at the nearest one."""
    points = sorted(points, key=lambda point: point["rate"])
    for low, high in itertools.pairwise(points):
        if low["rate"] <= rate < high["rate"]:
            return low[role] + (high[role] - low[role]) * (rate - low["rate"]) / (high["rate"] - low["rate"])
    nearest = points[0] if rate < points[0]["rate"] else points[-1]
    return nearest[role] * rate / nearest["rate"]


def with_writes(points: Sequence[Point], reads_per_core: float, replicas: int) -> Capacity:
    """Raises the load until the first process has filled its core. The reads are spread evenly over the replicas."""
    upper = upper_tier(replicas)
    writes = 1.0
    while True:
        leader, follower, replica, subscriber = (max(0, cores(points, role, writes)) for role in ROLES)
        reads = READS_PER_WRITE * writes
        used, busiest = max(
            (leader, "the leader"),
            (follower + subscriber * math.ceil(upper / FOLLOWERS), "a follower"),
            (replica + subscriber * math.ceil((replicas - upper) / upper) + reads / replicas / reads_per_core, "a replica"))
        if used >= 1:
            return Capacity(reads, writes, busiest)
        writes *= 1.001
