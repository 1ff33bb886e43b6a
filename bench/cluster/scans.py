#!/usr/bin/env python3
"""What connections that count keys without pause cost the other clients of a node.

Each round measures writes alone, and then beside the counts.
"""
import argparse
import concurrent.futures
import statistics
import time

from backup import WRITE, fill
from nodes import Cluster, load

COUNT = {"type": "scan", "prefix": "key", "count_only": True, "session": {}}


def watcher_delay_ms(cluster: Cluster, leader: int, port: int) -> float:
    """Returns the time from sending a write to the leader until a watcher at `port` hears of it."""
    since = cluster.ask(port, {"type": "changes", "key": "watched"})["since"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        heard = pool.submit(cluster.ask, port, {"type": "changes", "key": "watched", "since": since, "max_wait_ms": 10_000})
        time.sleep(0.05)
        begun = time.monotonic()
        cluster.ask(leader, {"type": "write", "key": "watched", "value": 1})
        heard.result()
        return (time.monotonic() - begun) * 1000


def measure(cluster: Cluster, leader: int, port: int, flags: argparse.Namespace) -> None:
    ratios: list[float] = []
    delays: list[float] = []
    backlog = 0
    for _ in range(flags.rounds):
        alone = load([leader], 64, flags.seconds, **WRITE)
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            counts = pool.submit(load, [port], flags.connections, flags.seconds, **COUNT)
            writes = pool.submit(load, [leader], 64, flags.seconds, **WRITE)
            while not writes.done():
                delays.append(watcher_delay_ms(cluster, leader, port))
                status = cluster.ask(port, {"type": "status"})
                backlog = max(backlog, status["commit_index"] - status["applied_index"])
        ratios.append(writes.result()["per_second"] / alone["per_second"])
        print(f"  writes alone: {alone}\n  writes:       {writes.result()}\n  counts:       {counts.result()}")
    print(f"counts at {'the leader' if port == leader else 'a follower'}: writes keep {statistics.median(ratios):.2f} of their rate "
          f"({min(ratios):.2f} to {max(ratios):.2f}); at most {backlog} committed entries are not applied; a watcher hears of a "
          f"write after {statistics.median(delays):.0f} ms (at most {max(delays):.0f} ms)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=250_000)
    parser.add_argument("--connections", type=int, default=32)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=3)
    flags = parser.parse_args()
    with Cluster(3) as cluster:
        followers = cluster.followers()
        leader = next(port for port in cluster.ports if port not in followers)
        fill(leader, flags.keys)
        for port in (leader, followers[0]):
            measure(cluster, leader, port, flags)


if __name__ == "__main__":
    main()
