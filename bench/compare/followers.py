"""Scenarios about what reading at followers gains: time at a distance, and capacity."""
import contextlib
import functools
import sys

import charts
from charts import ETCD, SERIALIZABLE, TOKEN
from measure import Contender, fill, in_turn, load, median, short
from report import Report, table
from settings import TOP, Json, Settings, say
from stores import Etcd, Store, Tidemark

sys.path.append(str(TOP / "bench/cluster"))
from slow_links import SlowLinks  # type: ignore[import]

ROUND_TRIPS_MS = 0, 10, 50
VOTERS = 1, 3, 5, 7


def at_distance(settings: Settings, round_trip_ms: int, with_etcd: bool) -> Json:
    """Each node is at a site of its own. The client is at a follower's, so its writes cross the distance too."""
    with contextlib.ExitStack() as stack:
        links = stack.enter_context(contextlib.closing(SlowLinks()))
        links.slow_down(round_trip_ms / 1000)

        @functools.cache
        def relay(port: int) -> int:
            return links.relay(port) if round_trip_ms else port

        def session(store: Store, reading: str) -> Json:
            return load(store, work="session", reading=reading, connections=1, keys=100, warm_ms=0,
                        ms=settings.seconds * (150 + 10 * round_trip_ms), write_port=relay(store.ports[store.order[0]]))

        kinds: list[tuple[type[Store], dict[str, str]]] = [
            (Tidemark, {TOKEN: "token", "Tidemark, linearizable": "linearizable"})]
        if with_etcd:
            kinds.append((Etcd, {ETCD: "linearizable", SERIALIZABLE: "local"}))
        contenders: dict[str, Contender] = {}
        for kind, readings in kinds:
            store = stack.enter_context(kind(settings, relay=relay))
            fill(store, 100)
            contenders |= {name: functools.partial(session, store, reading) for name, reading in readings.items()}
        rounds = in_turn(settings, contenders, "read_p50_ms")
    return {"round_trip_ms": round_trip_ms, "rounds": rounds}


def measure_distance(settings: Settings) -> list[Json]:
    results, with_etcd = [], settings.has("etcd")
    for round_trip_ms in ROUND_TRIPS_MS:
        say(f"a round trip of {round_trip_ms} ms")
        results.append(at_distance(settings, round_trip_ms, with_etcd))
    return results


def report_distance(results: list[Json]) -> Report:
    def stale(rounds: list[Json]) -> str:
        return short(100 * sum(one["stale"] for one in rounds) / sum(one["checked"] for one in rounds))

    groups = [f"{one['round_trip_ms']} ms from the leader" for one in results]
    sides = {name: [dict(one["rounds"])[name] for one in results] for name, _ in results[0]["rounds"]}
    series = {name: [median(rounds, "read_p50_ms") for rounds in each] for name, each in sides.items()}
    text = table(["a read in ms", *groups, "% that miss the write"], [
        [name, *map(short, series[name]), ", ".join(map(stale, each))]
        for name, each in sides.items()])
    round_trips = [one["round_trip_ms"] for one in results]
    report = Report(text, {"distance.svg": charts.distance(round_trips, series)})
    if ETCD in series:
        report.other_charts["own_write.svg"] = charts.own_write(round_trips[-1], series[TOKEN][-1], series[ETCD][-1])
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
    text = table(["reads each second, computed", *groups], [[name, *map(short, each)] for name, each in series.items()])
    return Report(text, {"voters.svg": charts.voters(groups, series)})
