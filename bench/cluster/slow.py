#!/usr/bin/env python3
"""Whether three nodes with default flags keep their leader while links or disks are slow.

    bazel run --config=opt //bench/cluster:slow

Each setting begins in a healthy cluster. Its writers ask the nodes in turn and repeat nothing. The aim is that no
leader is lost after the first 10 s, and that no write fails.

`failover` makes the disks of several clusters slow for a while. A minute later it kills their leaders, and measures
the time until the next write is acknowledged. The aim is a p99 below 500 ms.
"""
import argparse
import contextlib
import dataclasses
import itertools
import math
import os
import pathlib
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from nodes import Cluster
from slow_links import SlowLinks

GRACE_S = 10


@dataclasses.dataclass
class Setting:
    title: str
    value_bytes: int = 100
    writers: int = 1
    bytes_per_s: float = math.inf
    round_trip_s: float = 0.0
    slow_syncs: bool = False


SETTINGS = {
    "bandwidth": Setting("writes of 900 kB at 5 Mbit/s", value_bytes=900_000, bytes_per_s=625_000),
    "syncs": Setting("syncs of 350 ms", slow_syncs=True),
    "round-trip": Setting("a round trip of 330 ms", round_trip_s=0.33),
    "writers": Setting("eight writers of 1 MB", value_bytes=1_000_000, writers=8),
}


def slow_while_exists(flag: pathlib.Path) -> dict[str, str]:
    library = os.path.abspath("bench/cluster/slow_sync.so")
    return {"LD_PRELOAD": library, "SLOW_SYNC_FLAG": str(flag)}


def write(cluster: Cluster, port: int, value: str) -> str:
    """Returns what went wrong, or an empty string."""
    try:
        answer = cluster.ask(port, {"type": "write", "key": "x", "value": value})
    except (OSError, ValueError) as error:
        return str(error)
    return "" if answer["type"] == "write_ok" else answer["text"]


def write_until(end: float, cluster: Cluster, first: int, value: str) -> list[tuple[float, str]]:
    """Returns when each write began, and what went wrong with it."""
    outcomes = []
    for port in itertools.islice(itertools.cycle(cluster.ports), first, None):
        begun = time.monotonic()
        if begun >= end:
            break
        outcomes.append((begun, write(cluster, port, value)))
    return outcomes


def term_of(cluster: Cluster) -> int:
    return max(cluster.ask(port, {"type": "status"})["term"] for port in cluster.ports)


def report_setting(setting: Setting, seconds: int, flag: pathlib.Path) -> bool:
    """Returns whether the aim was met."""
    relayed = setting.round_trip_s > 0 or setting.bytes_per_s < math.inf
    with contextlib.closing(SlowLinks()) as links, \
            Cluster(3, relay=links.relay if relayed else None, env=slow_while_exists(flag)) as cluster, \
            ThreadPoolExecutor(setting.writers) as pool:
        first_term = term_of(cluster)
        links.slow_down(setting.round_trip_s, setting.bytes_per_s)
        if setting.slow_syncs:
            flag.touch()
        settled_at = time.monotonic() + GRACE_S
        value = os.urandom(setting.value_bytes // 2).hex()
        writers = [pool.submit(write_until, settled_at + seconds, cluster, i, value) for i in range(setting.writers)]
        time.sleep(GRACE_S)
        settled_term = term_of(cluster)
        outcomes = [outcome for writer in writers for outcome in writer.result()]
        lost = term_of(cluster) - settled_term
        flag.unlink(missing_ok=True)
    failures = [(begun, problem) for begun, problem in outcomes if problem]
    late = sum(begun >= settled_at for begun, _ in failures)
    print(f"{setting.title}: {lost} leaders lost after the first {GRACE_S} s ({settled_term - first_term} before); "
          f"{len(failures)} of {len(outcomes)} writes failed, {late} of them after the first {GRACE_S} s", flush=True)
    if failures:
        print(f"  the last one: {failures[-1][1]}", flush=True)
    return lost == 0 and not failures


def complete_leader(cluster: Cluster) -> int:
    """Waits until a node leads whose followers have everything, and returns its number."""
    for number, port in itertools.islice(itertools.cycle(enumerate(cluster.ports)), 3000):
        with contextlib.suppress(OSError):
            status = cluster.ask(port, {"type": "status"})
            matches = [peer["match_index"] for peer in status.get("peers", [])]
            if status["role"] == "leader" and matches == [status["last_index"]] * 2:
                return number
        time.sleep(0.01)
    raise SystemExit("no leader has both its followers")


def failover_ms(cluster: Cluster) -> float:
    """Kills the leader, and starts it again once another node has acknowledged a write."""
    leader = complete_leader(cluster)
    killed_at = time.monotonic()
    cluster.nodes[leader].process.kill()
    while write(cluster, cluster.ports[leader - 1], "after"):
        if time.monotonic() > killed_at + 60:
            raise SystemExit("no write is acknowledged a minute after the leader was killed")
    took = time.monotonic() - killed_at
    cluster.nodes[leader].process.wait()
    cluster.start(leader)
    return took * 1000


def report_failover(options: argparse.Namespace, flag: pathlib.Path) -> bool:
    """Returns whether the aim was met."""
    times = []
    for _ in range(options.rounds):
        with contextlib.ExitStack() as stack, ThreadPoolExecutor(options.clusters) as pool:
            clusters = [stack.enter_context(Cluster(3, env=slow_while_exists(flag))) for _ in range(options.clusters)]
            flag.touch()
            end = time.monotonic() + 2 * GRACE_S
            for writer in [pool.submit(write_until, end, cluster, 0, "slow") for cluster in clusters]:
                writer.result()
            flag.unlink()
            time.sleep(options.pause)
            # A node that was started again has forgotten the slow phase, so each cluster is good for two kills.
            times += [failover_ms(cluster) for _ in range(2) for cluster in clusters]
    times.sort()
    p50, p99 = (times[math.ceil(share * len(times)) - 1] for share in (0.5, 0.99))
    print(f"{len(times)} failovers {options.pause} s after a slow phase: p50 {p50:.0f} ms, p99 {p99:.0f} ms, "
          f"at most {times[-1]:.0f} ms", flush=True)
    return p99 < 500


def main() -> int:
    names = [*SETTINGS, "failover"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=names, action="append", help="may be repeated; the default is all")
    parser.add_argument("--seconds", type=int, default=30, help="of each setting, after the first ten")
    parser.add_argument("--clusters", type=int, default=10, help="that go through a slow phase together")
    parser.add_argument("--rounds", type=int, default=5, help="how many slow phases there are")
    parser.add_argument("--pause", type=int, default=60, help="seconds from a slow phase to the first kill")
    options = parser.parse_args()
    if min(options.seconds, options.clusters, options.rounds) < 1 or options.pause < 0:
        parser.error("the numbers must be positive")
    with tempfile.TemporaryDirectory() as directory:
        flag = pathlib.Path(directory, "slow")
        met = [report_setting(SETTINGS[name], options.seconds, flag) if name in SETTINGS
               else report_failover(options, flag) for name in options.only or names]
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
