#!/usr/bin/env python3
"""Whether real nodes keep the promises about changes, expiry and staleness.

    bazel run --config=opt //bench/cluster:promises -- --seconds 300

watch     Leaders are killed while clients write. A watcher asks another node each time, and must get exactly the log's
          changes. No key may expire early.
lateness  In a healthy cluster, 99 % of the keys expire within 200 ms after their time. That counts from when the write
          was sent to when a watcher has heard of the expiry.
fresh     At a follower that is 20 ms away in each direction, 99 % of the reads with max_staleness_ms 1000 do not wait.
          One second after it is cut off, it refuses them.

`watch` runs for --seconds, and `lateness` and `fresh` for a fifth of that. The exit status is 1 if a promise is broken.
"""
import argparse
import contextlib
import dataclasses
import functools
import itertools
import json
import math
import os
import pathlib
import random
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from lines import Lines, ask
from nodes import Cluster
from slow_links import SlowLinks

Json = dict[str, Any]


def report(kept: bool, text: str) -> bool:
    print(f"{'kept  ' if kept else 'BROKEN'}  {text}", flush=True)
    return kept


def percentile(values: list[float], share: float) -> float:
    return sorted(values)[math.ceil(share * len(values)) - 1] if values else math.nan


@dataclasses.dataclass
class Written:
    sent_at: float
    ttl_ms: int | None
    index: int | None = None  # if it was acknowledged


class Traffic:
    """Writers that use each key once, so that the state and their answers tell the log, and one watcher."""

    def __init__(self, cluster: Cluster) -> None:
        self.ports = cluster.ports
        self.written: dict[str, Written] = {}
        self.changes: list[tuple[float, Json]] = []  # with the time of their arrival
        self.since = cluster.until("changes_ok", type="changes", prefix="k/")["since"]
        self.stopped = threading.Event()

    def write(self, writer: int) -> None:
        chance = random.Random(writer)
        for number in itertools.count():
            if self.stopped.wait(0.01):
                return
            key = f"k/{writer}/{number}"
            ttl = {"ttl_ms": chance.randint(1, 3000)} if number % 2 else {}
            written = self.written[key] = Written(time.monotonic(), ttl.get("ttl_ms"))
            reply = ask(chance.choice(self.ports), type="write", key=key, value=number, **ttl)
            written.index = reply.get("commit_index")

    def watch(self, until: Callable[[], bool]) -> None:
        """A node that has restarted may have forgotten changes, but not all nodes may."""
        forgetful: set[int] = set()
        for port in itertools.cycle(self.ports):
            if until():
                return
            reply = ask(port, type="changes", prefix="k/", since=self.since, max_wait_ms=100)
            if reply["type"] == "changes_ok":
                self.changes += [(time.monotonic(), change) for change in reply["changes"]]
                self.since = reply["since"]
                forgetful.clear()
            elif reply.get("reason") == "compacted":
                forgetful.add(port)
            if len(forgetful) == len(self.ports):
                raise SystemExit(f"no node knows the changes since {self.since}")

    def state(self) -> Iterator[Json]:
        after: Json = {}
        while True:
            page = ask(self.ports[0], type="scan", prefix="k/", meta=True, limit=10_000, **after)
            yield from page["items"]
            if not page["more"]:
                return
            after = {"after": page["next"]}

    def run(self, meanwhile: Callable[[], None]) -> None:
        """Returns when the watcher has had time to see all keys expire."""
        end = math.inf
        with ThreadPoolExecutor(5) as pool:
            watcher = pool.submit(self.watch, lambda: time.monotonic() > end)
            writers = [pool.submit(self.write, writer) for writer in range(4)]
            try:
                meanwhile()
                self.stopped.set()
                for writer in writers:
                    writer.result()
            finally:
                self.stopped.set()
                end = time.monotonic() + 6
            watcher.result()

    def lateness_ms(self) -> list[float]:
        expired = [(at, self.written[change["key"]]) for at, change in self.changes if change["kind"] == "expire"]
        return [1000 * (at - written.sent_at) - (written.ttl_ms or math.inf) for at, written in expired]

    def differences(self) -> list[str]:
        """Compares what the watcher got with the writers' answers and with the state."""
        indexes = [change["index"] for _, change in self.changes]
        wrong = [] if indexes == sorted(indexes) else ["the changes are not in the order of the log"]
        seen: dict[str, list[Json]] = {}
        for _, change in self.changes:
            seen.setdefault(change["key"], []).append(change)
        stored = {item["key"]: item["mod_index"] for item in self.state()}
        for key, written in self.written.items():
            changes = seen.get(key, [])
            index = written.index or stored.get(key)
            # If a write without an answer has expired, only the watcher knows of it.
            happened = index is not None or (written.ttl_ms is not None and bool(changes))
            kinds = (["write", "expire"] if written.ttl_ms else ["write"]) if happened else []
            if ([change["kind"] for change in changes] != kinds or (key in stored) != (kinds == ["write"])
                    or (index is not None and changes[0]["index"] != index)
                    or (changes and changes[0]["value"] != int(key.rpartition("/")[2]))):
                wrong.append(f"{key}: {written}, stored at {stored.get(key)}, but watched {changes}")
        return wrong


def leader_of(cluster: Cluster) -> int:
    while True:
        for number, port in enumerate(cluster.ports):
            if ask(port, type="status").get("role") == "leader":
                return number
        time.sleep(0.1)


def check_watch(seconds: float) -> bool:
    kills = 0

    def kill_leaders() -> None:
        nonlocal kills
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(2)
            leader = leader_of(cluster)
            cluster.nodes[leader].kill()
            kills += 1
            time.sleep(1)
            cluster.start(leader)

    with Cluster(3) as cluster:
        traffic = Traffic(cluster)
        traffic.run(kill_leaders)
        wrong = traffic.differences()
    late = traffic.lateness_ms()
    exact = report(bool(traffic.changes) and not wrong,
                   f"{len(traffic.changes):,} changes were watched while {kills} leaders were killed; "
                   f"{len(wrong)} differ from the log {' '.join(wrong[:3])}")
    early = sum(one < 0 for one in late)
    return report(bool(late) and not early, f"{early} of {len(late):,} keys expired early") and exact


def check_lateness(seconds: float) -> bool:
    with Cluster(3) as cluster:
        traffic = Traffic(cluster)
        traffic.run(lambda: time.sleep(seconds))
        wrong = traffic.differences()
    late = traffic.lateness_ms()
    least, median, p99, most = (percentile(late, share) for share in (1e-9, 0.5, 0.99, 1))
    return report(not wrong and least >= 0 and p99 <= 200,
                  f"{len(late):,} keys expired late by {least:.0f} ms at least, {median:.0f} ms in the median, "
                  f"{p99:.0f} ms at p99, {most:.0f} ms at most; {len(wrong)} changes differ from the log")


class CuttableLinks(SlowLinks):
    """Can drop all that one node sends and gets, without closing a connection."""

    def cut_off(self, number: int, pid: int) -> None:
        sockets = set()
        for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                sockets.add(os.readlink(descriptor))
        rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text(encoding="ascii").splitlines()[1:]]
        established = "01"
        others = {(int(row[1].partition(":")[2], 16), int(row[2].partition(":")[2], 16))  # from which port to which
                  for row in rows if row[3] == established and f"socket:[{row[9]}]" not in sockets}

        def drops(target: int, origin: int) -> bool:
            # Only the node that is cut off has a reason for new connections.
            return target == self.relays[number].port or (origin, target) not in others

        for relay in self.relays:
            relay.drops = functools.partial(drops, relay.port)


def check_freshness(seconds: float) -> bool:
    read = {"type": "ryw_read", "key": "first", "prefer_follower": True, "max_staleness_ms": 1000}
    with contextlib.closing(CuttableLinks()) as links, Cluster(3, relay=links.relay) as cluster:
        links.slow_down(0.04)
        time.sleep(2)
        leader = leader_of(cluster)
        follower = (leader + 1) % 3
        replies = []
        with contextlib.closing(Lines(cluster.ports[follower])) as lines:
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                replies.append(json.loads(lines.ask(**read))["body"])
                time.sleep(0.005)
        at_once = sum(one["type"] == "ryw_read_ok" and one.get("waited_ms") == 0 for one in replies)
        fast = report(at_once >= 0.99 * len(replies),
                      f"{at_once / len(replies):.2%} of {len(replies):,} bounded reads at a far follower did not wait")
        links.cut_off(follower, cluster.nodes[follower].process.pid)
        cut_at = time.monotonic()
        written = ask(cluster.ports[leader], type="write", key="first", value=2)
        time.sleep(max(0, cut_at + 1 - time.monotonic()))
        bounded = ask(cluster.ports[follower], **read)
        unbounded = ask(cluster.ports[follower], type="ryw_read", key="first", last_write_index=0, prefer_follower=True)
    was_cut = written["type"] == "write_ok" and unbounded.get("value") == 1
    return report(was_cut and bounded.get("code") == 11,
                  f"a second after it was cut off, a follower with the {'old' if was_cut else 'wrong'} value "
                  f"answered: {bounded.get('reason', bounded['type'])}") and fast


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=300)
    parser.add_argument("--only", choices=["watch", "lateness", "fresh"], action="append")
    options = parser.parse_args()
    checks = {
        "watch": lambda: check_watch(options.seconds),
        "lateness": lambda: check_lateness(options.seconds / 5),
        "fresh": lambda: check_freshness(options.seconds / 5),
    }
    kept = [checks[name]() for name in options.only or checks]
    sys.exit(0 if all(kept) else 1)


if __name__ == "__main__":
    main()
