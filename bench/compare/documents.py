"""The parts of the scenario `regions` that move many JSON documents: a catch-up, batch reads and a replica's load."""
import functools
import json
import random
import time
from collections.abc import Sequence

from fleets import cpu_seconds
from measure import Rounds, in_turn
from settings import Failed, Json, Settings
from sites import FAR, NEAR, Sites, one_far_voter
from sizes import expect_keys

LINK_BYTES_PER_S = 3e6
KEYS_PER_WRITE, KEYS_PER_READ = 500, 300


def carts(count: int, items: int) -> list[Json]:
    """Each item takes about 67 bytes."""
    draw = random.Random(1)
    return [{"user": user, "items": [
        {"sku": f"sku-{draw.randrange(5000)}", "quantity": draw.randint(1, 3), "currency": "EUR", "gift_wrap": False}
        for _ in range(items)]} for user in range(count)]


def write(sites: Sites, prefix: str, keys: int, values: Sequence[object]) -> None:
    for first in range(0, keys, KEYS_PER_WRITE):
        sites.insist(type="txn", txn=[["w", f"{prefix}{key}", values[key % len(values)]]
                                      for key in range(first, min(keys, first + KEYS_PER_WRITE))])


def measure_catch_up(settings: Settings) -> Json:
    """Returns the seconds until a follower that was down has applied the writes that it has missed."""
    keys = 10 * settings.keys
    values = carts(keys // 20, items=12)

    def catch_up(missed: int, by_snapshot: bool) -> float:
        sites.kill(FAR)
        time.sleep(2.5 * settings.seconds)  # until the leader keeps no log for it beyond a snapshot
        values.reverse()
        write(sites, "cart/", missed, values)
        began = time.monotonic()
        if by_snapshot:
            sites.insist(type="backup")
        sites.start(FAR)
        sites.settle()
        seconds = time.monotonic() - began
        expect_keys(sites, FAR, keys)
        return seconds

    with one_far_voter(settings, NEAR, LINK_BYTES_PER_S) as sites:
        catch_up(keys, by_snapshot=True)  # the quickest way to load the far voter
        return {"snapshot": catch_up(keys * 4 // 5, by_snapshot=True), "log": catch_up(keys * 4 // 5, by_snapshot=False)}


def batch_read_us(sites: Sites, prefix: str, values: Sequence[object]) -> float:
    leader, reads = sites.order[0], max(1, round(50 * sites.settings.seconds))
    request = {"keys": [f"{prefix}{key}" for key in range(len(values))]}
    before = cpu_seconds(sites.processes[leader])
    replies = {sites.call(leader, "POST", "/v1/batch-read", request)[1] for _ in range(reads)}
    used = cpu_seconds(sites.processes[leader]) - before
    if any([item.get("value") for item in json.loads(reply)["items"]] != values for reply in replies):
        raise Failed("a batch read has returned a wrong value")
    return 1e6 * used / reads / len(values)


def replica_load_us(sites: Sites, prefix: str, keys: int) -> float:
    replica = sites.add_replica(sites.follower_ports()[0], "--prefix", prefix)
    sites.settle()
    used = cpu_seconds(sites.processes[replica])
    sites.retire(replica, prefix, keys)
    return 1e6 * used / keys


def measure_objects(settings: Settings) -> Rounds:
    """The CPU time for one key, with objects and with strings of the same size."""
    keys, objects = 2 * settings.keys, carts(KEYS_PER_READ, items=15)
    kinds: dict[str, Sequence[object]] = {
        "objects": objects, "strings": ["x" * (len(json.dumps(one, separators=(",", ":"))) - 2) for one in objects]}

    def costs(kind: str) -> Json:
        return {"batch_us": batch_read_us(sites, kind, kinds[kind]), "load_us": replica_load_us(sites, kind, keys)}

    with Sites(settings) as sites:
        for kind, values in kinds.items():
            write(sites, kind, keys, values)
        sites.insist(type="backup")  # so that no snapshot is due while the leader is measured
        return in_turn(settings, {kind: functools.partial(costs, kind) for kind in kinds}, "load_us")
