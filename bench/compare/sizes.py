"""Scenarios about the amount of data: what grows with it, and what deleting it gives back."""
import contextlib
import functools
import threading
import time

import charts
from measure import exact, fill, key_name, load, median, short
from report import Report, table
from settings import Failed, Json, Settings, say
from stores import HOST, Tidemark

TIMEOUT_S = 900
COUNTS = "snapshots", "elections", "errors", "replayed", "fill_elections"  # these results are not rounded


def overwrite(store: Tidemark, keys: int, seconds: float) -> Json:
    """Writes random keys as fast as possible, and counts the snapshots that the leader completes meanwhile."""
    leader, snapshots, done = store.order[0], set(), threading.Event()

    def look() -> None:
        with contextlib.suppress(OSError, ValueError):  # the round reports a node that has failed
            snapshots.add(store.ask(leader, type="status").get("snapshot_index"))

    def watch() -> None:
        while not done.wait(0.2):
            look()

    look()
    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        result = load(store, work="write", keys=keys, depth=16, ms=1000 * seconds, warm_ms=0, tolerant=True)
    finally:
        done.set()
        watcher.join()
    return result | {"snapshots": len(snapshots) - 1}


def footprint(store: Tidemark) -> Json:
    """Of the node that takes most."""
    return {"memory_mib": max(map(store.memory_mib, store.processes)),
            "peak_mib": max(store.memory_mib(node, "VmHWM") for node in store.processes),
            "disk_mib": max(map(store.disk_mib, store.processes))}


def expect_keys(store: Tidemark, node: int, keys: int) -> None:
    count = 0
    after: Json = {}
    while True:
        page = store.ask(node, type="scan", count_only=True, last_write_index=0, **after)
        if page["type"] != "scan_ok":
            raise Failed(f"n{node} does not count its keys: {page}")
        count += page["count"]
        if not page["more"]:
            break
        after = {"after": page["next"]}
    if count != keys:
        raise Failed(f"n{node} has {count:,} keys instead of {keys:,}")


def serves(store: Tidemark, node: int, key: int) -> bool:
    return store.ask(node, type="read", key=key_name(key)).get("value", "").startswith(f"{key:08x}")


def restart(store: Tidemark, node: int, keys: int) -> float:
    """The seconds from starting a follower after SIGKILL until it has answered a linearizable read."""
    store.kill(node)
    began = time.monotonic()
    store.start(node)
    store.until(functools.partial(serves, store, node, keys - 1), "a read after the restart", TIMEOUT_S)
    seconds = time.monotonic() - began
    store.settle()
    return seconds


def restarts(store: Tidemark, keys: int) -> Json:
    """One restart from a snapshot alone, and one that also replays a write for each fourth key.

    All nodes take a snapshot first, so that none takes one beside the restart. The second kill comes before the nodes
    count as idle, and the log is too short for a busy node's snapshot."""
    def has_snapshot(node: int) -> bool:
        return bool(store.ask(node, TIMEOUT_S, type="backup")["type"] == "backup_ok")

    for node in store.order:
        store.until(functools.partial(has_snapshot, node), "a snapshot", TIMEOUT_S)
    from_snapshot = restart(store, store.order[-1], keys)
    fill(store, keys // 4, batch=1, connections=64, depth=16)
    status = store.ask(store.order[-1], type="status")
    return {"load_s": from_snapshot, "replay_s": restart(store, store.order[-1], keys),
            "replayed": status["applied_index"] - status["snapshot_index"]}


def catch_up(store: Tidemark, keys: int) -> float:
    """The seconds from starting a new member until it has applied all. It replaces a follower, to save memory."""
    leader, old, new = store.order[0], store.order[-1], store.add_node()
    applied = store.status(leader).applied
    store.discard(old)
    began = time.monotonic()
    store.start(new)
    reply = store.ask(leader, type="replace_member", node=f"n{old}", by=f"n{new}",
                      peer=f"{HOST}:{store.peer_ports[new]}")
    if reply["type"] != "replace_member_ok":
        raise Failed(f"the new member was refused: {reply}")
    store.until(lambda: store.status(new).applied >= applied, "the new member", TIMEOUT_S)
    seconds = time.monotonic() - began
    store.settle()
    expect_keys(store, new, keys)
    return seconds


def measure_sizes(settings: Settings) -> list[Json]:
    results = []
    for keys in settings.sizes:
        # More data has its snapshots further apart, and the rate must pay for them.
        seconds = settings.seconds * (5 + 10 * keys / 1e6)
        with Tidemark(settings) as store:
            say(f"{keys:,} keys: loading")
            filled = fill(store, keys)
            say(f"  that took {filled['seconds']:.1f} s; writing for {seconds:.0f} s")
            result = overwrite(store, keys, seconds) | footprint(store)
            say(f"  {short(result['rate'])} writes each second, {short(result['memory_mib'])} MiB; restarting")
            rounds = [restarts(store, keys) for _ in range(settings.rounds)]
            result |= {field: median(rounds, field) for field in rounds[0]} | {"restarts": rounds}
            say(f"  that took {result['load_s']:.1f} and {result['replay_s']:.1f} s; adding a member")
            result["catch_up_s"] = catch_up(store, keys)
        results.append(result | {"keys": keys, "fill_s": filled["seconds"], "fill_elections": filled["elections"]})
    return results


def report_sizes(results: list[Json]) -> Report:
    groups = [f"{one['keys']:,} keys" for one in results]

    def by_size(**titles: str) -> str:
        return table(["three nodes with", *groups], [
            [title, *((exact if field in COUNTS else short)(one[field]) for one in results)]
            for field, title in titles.items() if field in results[-1]])

    text = by_size(rate="writes per second", write_p99_ms="p99 latency of a write, in ms",
                   stall_ms="longest time without an acknowledged write, in ms",
                   cpu_us="servers' CPU per write, in µs", memory_mib="a node's memory, in MiB",
                   peak_mib="a node's peak memory, in MiB", disk_mib="a node's disk space, in MiB")
    parts = {
        "restarts": by_size(load_s="a follower's restart from a snapshot, in s",
                            replay_s="a follower's restart from a snapshot and a log, in s",
                            catch_up_s="a new member's catch-up, in s"),
        "details": by_size(fill_s="time to load the keys, in s", fill_elections="elections while the keys are loaded",
                           snapshots="snapshots while the keys are overwritten",
                           elections="elections while the keys are overwritten",
                           errors="failed writes while the keys are overwritten",
                           replayed="log entries that a restart replays")}
    chart = charts.sizes({group: one["rate"] for group, one in zip(groups, results)})
    return Report(text, {"sizes.svg": chart}, parts=parts)


def measure_deletion(settings: Settings) -> Json:
    keys, seconds = settings.sizes[1], 30 * settings.seconds
    with Tidemark(settings) as store:
        say(f"loading {keys:,} keys")
        fill(store, keys)
        time.sleep(settings.seconds)  # a snapshot that is under way would count twice
        before = footprint(store)
        say("deleting nine of each ten")
        load(store, work="thin", keys=keys, connections=16, depth=64, warm_ms=0, tolerant=True)
        say(f"waiting for {seconds:g} s")
        time.sleep(seconds)
        after = footprint(store)
        expect_keys(store, store.order[0], len(range(0, keys, 10)))
    return {"keys": keys, "seconds": seconds, "before": before, "after": after}


def report_deletion(result: Json) -> Report:
    before, after = result["before"], result["after"]
    head = ["a node's", f"with {result['keys']:,} keys", f"{result['seconds']:g} s after deleting 90 %", "ratio"]
    return Report(table(head, [
        [title, short(before[field]), short(after[field]), f"**{short(after[field] / before[field])}**"]
        for field, title in (("memory_mib", "memory in MiB"), ("disk_mib", "disk in MiB"))]))
