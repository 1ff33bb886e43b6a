"""Scenarios about what reading at followers gains: time at a distance, and capacity."""
import contextlib
import functools
import sys

import charts
from charts import ETCD, REPEATED, SERIALIZABLE, TOKEN
from measure import Contender, fill, in_turn, load, median, short
from report import Report, table
from settings import TOP, Json, Settings, say
from stores import Etcd, Store, Tidemark

sys.path.append(str(TOP / "bench/cluster"))
from slow_links import SlowLinks  # type: ignore[import]

# The round trip in ms, and whether the writer is beside the leader.
DISTANCES = (0, False), (10, False), (50, False), (50, True)
VOTERS = 1, 3, 5, 7


def at_distance(settings: Settings, round_trip_ms: int, beside_leader: bool, with_etcd: bool) -> Json:
    """Each node is at a site of its own. The reader is at a follower's, and so is the writer unless `beside_leader`."""
    with contextlib.ExitStack() as stack:
        links = stack.enter_context(contextlib.closing(SlowLinks()))
        links.slow_down(round_trip_ms / 1000)

        @functools.cache
        def relay(port: int) -> int:
            return links.relay(port) if round_trip_ms else port

        def session(store: Store, reading: str) -> Json:
            leader = store.ports[store.order[0]]
            return load(store, work="session", reading=reading, connections=1, keys=100, warm_ms=0,
                        ms=settings.seconds * (150 + 10 * round_trip_ms), write_port=leader if beside_leader else relay(leader))

        kinds: list[tuple[type[Store], dict[str, str]]] = [
            (Tidemark, {TOKEN: "token", "Tidemark, bare index": "index", "Tidemark, linearizable": "linearizable"})]
        if with_etcd:
            kinds.append((Etcd, {REPEATED: "repeated", ETCD: "linearizable", SERIALIZABLE: "local"}))
        contenders: dict[str, Contender] = {}
        for kind, readings in kinds:
            store = stack.enter_context(kind(settings, relay=relay))
            fill(store, 100)
            contenders |= {name: functools.partial(session, store, reading) for name, reading in readings.items()}
        rounds = in_turn(settings, contenders, "read_p50_ms")
    return {"round_trip_ms": round_trip_ms, "beside_leader": beside_leader, "rounds": rounds}


def heading(round_trip_ms: int, beside_leader: bool) -> str:
    return f"{round_trip_ms} ms round trip" + (", writer beside the leader" if beside_leader else "")


def measure_distance(settings: Settings) -> list[Json]:
    results, with_etcd = [], settings.has("etcd")
    for distance in DISTANCES:
        say(heading(*distance))
        results.append(at_distance(settings, *distance, with_etcd))
    return results


def report_distance(results: list[Json]) -> Report:
    def cell(rounds: list[Json]) -> str:
        stale = 100 * sum(one["stale"] for one in rounds) / sum(one["checked"] for one in rounds)
        return f"{short(median(rounds, 'read_p50_ms'))} ms" + (f" ({short(stale)} % stale)" if stale else "")

    groups = [heading(one["round_trip_ms"], one.get("beside_leader", False)) for one in results]
    sides = {name: [dict(one["rounds"])[name] for one in results] for name, _ in results[0]["rounds"]}
    series = {name: [median(rounds, "read_p50_ms") for rounds in each] for name, each in sides.items()}
    text = table(["median latency of a read", *groups], [[name, *map(cell, each)] for name, each in sides.items()])
    report = Report(text, {"distance.svg": charts.distance(groups, series)})
    if ETCD in series:
        report.other_charts["own_write.svg"] = charts.own_write(groups, series)
    return report


def measure_replicas(settings: Settings) -> list[Json]:
    works: dict[str, Json] = {
        "token reads": {"work": "read", "reading": "token"},
        "token reads, with 5 % writes": {"work": "session", "reads": 19, "reading": "token"},
        "linearizable reads, with 5 % writes": {"work": "session", "reads": 19, "reading": "linearizable"}}

    def capacity(store: Store, flags: Json) -> Json:
        """If each node had a core of its own, the busiest one would set the pace."""
        result = load(store, readers=slice(None), connections=16 * store.size, ms=350 * settings.seconds,
                      warm_ms=50 * settings.seconds, **flags)
        return result | {"capacity": result["reads"] / max(result["cpu_s"][:-1])}

    with contextlib.ExitStack() as stack:
        stores = [stack.enter_context(Tidemark(settings, size)) for size in VOTERS]
        for store in stores:
            fill(store, settings.keys)
        results = []
        for title, flags in works.items():
            say(title)
            contenders = {f"{store.size} voter{'s' * (store.size > 1)}": functools.partial(capacity, store, flags)
                          for store in stores}
            results.append({"title": title, "rounds": in_turn(settings, contenders, "capacity")})
    return results


def report_replicas(results: list[Json]) -> Report:
    groups = [name for name, _ in results[0]["rounds"]]
    series = {one["title"]: [median(rounds, "capacity") for _, rounds in one["rounds"]] for one in results}
    text = table(["reads per second, computed", *groups], [[name, *map(short, each)] for name, each in series.items()])
    return Report(text, {"voters.svg": charts.voters(groups, series)})
