"""The scenario about read replicas: what they serve, what they cost, and how they bear distance and an outage."""
import concurrent.futures
import contextlib
import functools
import json
import statistics
import sys
import time
from collections.abc import Sequence
from typing import Any

import capacity
import charts
from fleets import MEASURED, Fleet, cpu_seconds, on_cores
from measure import (
    Rounds,
    fill,
    generate,
    in_turn,
    key_name,
    load,
    median,
    median_round,
    ratio,
    ratios,
    short,
    versus,
)
from report import Report, table
from settings import TOP, Failed, Json, Settings, say

sys.path.append(str(TOP / "bench/cluster"))
from slow_links import SlowLinks  # type: ignore[import]

WRITES_PER_S = 1000
ROLE_RATES = 1000, 2000, 4000, 8000, 16_000, 0  # 0 is as many writes as the cluster takes
ROUND_TRIP_MS = 50
SESSION_KEYS = 100  # the steady writes leave these alone
TOKEN_READS: Json = {"work": "read", "reading": "token"}
ALONE = "the voters alone"


def steady_writes(fleet: Fleet, seconds: float) -> Json:
    leader = fleet.order[0]
    result = generate(fleet, {"work": "write", "write_port": fleet.ports[leader], "rate": WRITES_PER_S, "connections": 16,
                              "first_key": SESSION_KEYS, "keys": fleet.settings.keys - SESSION_KEYS,
                              "pid": fleet.processes[leader].pid, "ms": 1000 * seconds, "warm_ms": 100 * seconds})
    if result["errors"]:
        raise Failed(f"{result['errors']} of the steady writes have failed")
    return result | {"rate": result["writes"] / result["seconds"], "leader_us": 1e6 * result["cpu_s"][0] / result["writes"]}


def leaders_cost(fleet: Fleet) -> Json:
    result = steady_writes(fleet, fleet.settings.seconds)
    fleet.settle()
    return result


def beside_writes(fleet: Fleet, replica: int, **flags: Any) -> Json:
    """One round at the replica, while others write at the leader."""
    seconds = fleet.settings.seconds
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writes = pool.submit(steady_writes, fleet, 1.1 * seconds)
        result = generate(fleet, {"write_port": fleet.ports[replica], "pid": fleet.processes[replica].pid,
                                  "keys": fleet.settings.keys, "ms": 1000 * seconds, "warm_ms": 100 * seconds} | flags)
    if result["errors"] > result["reads"] / 100:
        raise Failed("more than 1 % of the requests at a replica have failed")
    fleet.settle()
    return result | {"write_rate": writes.result()["rate"], "per_cpu_s": result["reads"] / result["cpu_s"][0]}


def cores_used(fleet: Fleet, nodes: Sequence[int], **flags: Any) -> tuple[Json, list[float]]:
    """One round of writes. Also returns the share of a core that each of `nodes` has used."""
    others = [node for node in fleet.processes if node not in nodes]
    result = load(fleet, work="write", pid=[fleet.processes[node].pid for node in [*nodes, *others]], **flags)
    return result, [cpu_s / result["seconds"] for cpu_s in result["cpu_s"][:len(nodes)]]


def measure_roles(settings: Settings) -> Rounds:
    """The fleet is small. In a large one the processes would wait for a core, which changes their batches."""
    say("the CPU time of each role, by the rate of writes")
    with Fleet(settings) as fleet:
        fill(fleet, settings.keys)
        leader, feeding, follower = fleet.order
        replicas = [fleet.add_replica(fleet.ports[feeding]) for _ in range(2)]

        def at_rate(rate: int) -> Json:
            result, used = cores_used(fleet, [leader, follower, replicas[0], feeding], rate=rate, connections=128,
                                      ms=500 * settings.seconds)
            return result | dict(zip(capacity.ROLES, [*used[:3], (used[3] - used[1]) / len(replicas)]))

        return in_turn(settings, {str(rate or "most"): functools.partial(at_rate, rate) for rate in ROLE_RATES})


def own_write_at(fleet: Fleet, replica: int) -> Json:
    return beside_writes(fleet, replica, work="session", reading="token", connections=1, keys=SESSION_KEYS, warm_ms=0)


def idle(fleet: Fleet) -> Json:
    seconds = 5 * fleet.settings.seconds
    before = {node: cpu_seconds(fleet.processes[node]) for node in fleet.replicas}
    time.sleep(seconds)
    return {"percent": [100 * (cpu_seconds(fleet.processes[node]) - cpu_s) / seconds for node, cpu_s in before.items()],
            "mib": [fleet.memory_mib(node, "RssAnon") for node in fleet.replicas]}


def measure_fleets(settings: Settings) -> Json:
    some = max(2, settings.replicas // 5)
    with on_cores(MEASURED), contextlib.ExitStack() as stack:
        def started(replicas: int = 0, learners: int = 0) -> Fleet:
            fleet = stack.enter_context(Fleet(settings, learners))
            fill(fleet, settings.keys)
            fleet.add_tiers(replicas)
            return fleet

        fed = {f"{count} replica{'s' * (count > 1)}": started(count) for count in (1, some, settings.replicas)}
        say("idle replicas")
        results: Json = {"keys": settings.keys, "idle": idle(list(fed.values())[-1])}
        say(f"token reads at one replica, beside {WRITES_PER_S:,} writes a second")
        results["reads"] = in_turn(settings, {name: functools.partial(beside_writes, fleet, max(fleet.replicas), **TOKEN_READS)
                                              for name, fleet in fed.items()}, "per_cpu_s")
        say("the leader's CPU time for a write")
        fleets = {ALONE: started(), **fed, f"{some} learners": started(learners=some)}
        results["leader"] = in_turn(settings, {name: functools.partial(leaders_cost, fleet) for name, fleet in fleets.items()},
                                    "leader_us")
    return results


def in_outage(fleet: Fleet, replica: int) -> Json:
    """Ends the voters."""
    with fleet.connect(replica) as link, link.makefile("rb") as replies:
        def read(**fields: Any) -> tuple[Json, float]:
            request = json.dumps({"type": "ryw_read", "msg_id": 1, "key": key_name(0), "max_staleness_ms": 1000, **fields})
            began = time.monotonic()
            link.sendall(request.encode() + b"\n")
            line = replies.readline()
            return json.loads(line), 1000 * (time.monotonic() - began)

        fleet.until(lambda: "value" in read(session={})[0], "a fresh copy")
        seen, _ = read(session={})
        for node in fleet.members():
            fleet.kill(node)
        times_ms: list[float] = []
        # The copy is within its bound for a moment. The first read after that may have to wait.
        first_ms = 0.0
        while len(times_ms) < max(10, 500 * fleet.settings.seconds):
            reply, took_ms = read(session=seen["session"], stale_if_error_ms="any")
            if reply.get("value") != seen["value"]:
                raise Failed(f"a read with stale_if_error_ms has got {reply}")
            if reply.get("stale") and not first_ms:
                first_ms = took_ms
            elif reply.get("stale"):
                times_ms.append(took_ms)
        ahead = seen["session"] | {"index": seen["session"]["index"] + 1}
        for reply, _ in read(session=ahead, stale_if_error_ms="any"), read(session=seen["session"]):
            if reply.get("code") != 11:
                raise Failed(f"a read that must fail in an outage has got {reply}")
    return {"first_ms": first_ms, "reads": len(times_ms), "median_ms": statistics.median(times_ms), "longest_ms": max(times_ms)}


def measure_one(settings: Settings) -> Json:
    results: Json = {}
    with Fleet(settings) as fleet, contextlib.closing(SlowLinks()) as links:
        fill(fleet, settings.keys)
        follower = fleet.follower_ports()[0]
        near = fleet.add_replica(follower, "--request-timeout-ms", 1000)
        say("token reads at a replica and at a follower")
        results["beside_follower"] = in_turn(settings, {
            name: functools.partial(load, fleet, read_port=port, **TOKEN_READS)
            for name, port in (("replica", fleet.ports[near]), ("follower", follower))})
        say(f"a read after one's own write, {ROUND_TRIP_MS} ms from the upstream")
        links.slow_down(ROUND_TRIP_MS / 1000)
        far = fleet.add_replica(links.relay(follower))
        fleet.settle()
        own_write = functools.partial(own_write_at, fleet, far)
        ((_, results["own_write"]),) = in_turn(settings, {"replica": own_write}, "read_p50_ms")
        say("an outage")
        results["outage"] = in_outage(fleet, near)
    return results


def measure_read_replicas(settings: Settings) -> Json:
    return measure_fleets(settings) | {"roles": measure_roles(settings)} | measure_one(settings)


def table_of_clusters(columns: dict[str, dict[str, str]]) -> str:
    """Each column has its cells by the name of the cluster. The first column has all clusters."""
    return table(["cluster", *columns], [[name, *(cells.get(name, "-") for cells in columns.values())]
                                         for name in next(iter(columns.values()))])


def table_of_roles(points: Sequence[capacity.Point]) -> str:
    head = ["upstream's CPU per write and replica that it feeds, in µs" if role == "subscriber"
            else f"{role}'s CPU per write, in µs" for role in capacity.ROLES]
    return table(["writes per second", *head], [
        [short(point["rate"]), *(short(1e6 * point[role] / point["rate"]) for role in capacity.ROLES)]
        for point in points], texts=0)


def table_of_one_replica(results: Json) -> str:
    def spread(values: list[float], unit: str) -> str:
        return f"median {short(statistics.median(values))} {unit}, at most {short(max(values))} {unit}"

    sides, own_write, outage = dict(results["beside_follower"]).values(), results["own_write"], results["outage"]
    return table(["measurement at one replica", "result"], [
        ["token reads per second, replica vs follower", f"{versus(median_round(sides))}, ratio {ratio(*sides)}"],
        [f"latency of a read after one's own write, {ROUND_TRIP_MS} ms from the upstream",
         f"median {short(median(own_write, 'read_p50_ms'))} ms, p99 {short(median(own_write, 'read_p99_ms'))} ms"],
        ["latency of the first stale read after all voters are killed", f"{short(outage['first_ms'])} ms"],
        [f"latency of {outage['reads']:,} later stale reads while all voters are down",
         f"median {short(outage['median_ms'])} ms, at most {short(outage['longest_ms'])} ms"],
        [f"memory (`RssAnon`) while idle, with {results['keys']:,} keys", spread(results["idle"]["mib"], "MiB")],
        ["share of a core while idle", spread(results["idle"]["percent"], "%")],
    ], texts=2)


def report_read_replicas(results: Json) -> Report:
    leader, reads = dict(results["leader"]), dict(results["reads"])
    lone = next(iter(reads.values()))
    points = [{field: median(rounds, field) for field in ("rate", *capacity.ROLES)} for _, rounds in results["roles"]]
    mix = {name: capacity.with_writes(points, median(rounds, "per_cpu_s"), int(name.split()[0]))
           for name, rounds in reads.items()}
    costs = {name: statistics.median_low(ratios(rounds, leader[ALONE], "leader_us")) for name, rounds in leader.items()}
    totals = {name: int(name.split()[0]) * median(rounds, "per_cpu_s") for name, rounds in reads.items()}
    clusters = table_of_clusters({
        charts.LEADERS_COST: {
            name: "1" if name == ALONE else ratio(rounds, leader[ALONE], "leader_us") for name, rounds in leader.items()},
        charts.TOTAL_READS: {name: short(total) for name, total in totals.items()},
        charts.MIXED_READS: {name: short(one.reads) for name, one in mix.items()},
        "bottleneck with 5 % writes": {name: one.busiest for name, one in mix.items()},
    })
    inputs = table_of_clusters({
        "writes per second while the leader's CPU is measured": {
            name: short(median(rounds, "rate")) for name, rounds in leader.items()},
        "one replica's reads per CPU second": {
            name: short(median(rounds, "per_cpu_s")) for name, rounds in reads.items()},
        "reads per CPU second, relative to the cluster with 1 replica": {
            name: ratio(rounds, lone, "per_cpu_s") for name, rounds in reads.items() if rounds is not lone},
        "writes per second with 5 % writes, computed": {name: short(one.writes) for name, one in mix.items()},
    })
    chart = charts.read_replicas(totals, {name: one.reads for name, one in mix.items()}, costs)
    return Report(f"{clusters}\n\n{table_of_one_replica(results)}", {"replicas.svg": chart},
                  parts={"details": f"{inputs}\n\n{table_of_roles(points)}"})
