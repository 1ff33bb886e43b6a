"""The scenario about a cluster that spans regions."""
import concurrent.futures
import contextlib
import dataclasses
import functools
import time

from applications import PYTHON, READERS
from documents import LINK_BYTES_PER_S, measure_catch_up, measure_objects
from measure import (
    Contender,
    Rounds,
    fill,
    in_turn,
    load,
    median,
    median_round,
    ratio,
    short,
    versus,
)
from report import Report, table
from settings import Failed, Json, Settings, run, say
from sites import FAR, NEAR, ROUND_TRIP_MS, Sites, long_links, one_far_voter
from stores import Etcd, Store

KEYS = 100
REQUESTS = "token read", "linearizable read", "stale read", "write"
MIRROR_VOTERS_MS, MIRROR_REPLICA_MS = 150, 280


def one_client(store: Store, node: int, reading: str, reads: int, seconds: float) -> Json:
    """It is beside the node, and sends all its requests there. Each write is followed by `reads` reads of that key."""
    result = load(store, work="session", reading=reading, reads=reads, connections=1, keys=KEYS, warm_ms=0,
                  ms=1000 * seconds, write_port=store.ports[node], read_port=store.ports[node])
    if result["elections"]:
        raise Failed(f"{store.protocol}: the leader has changed during a round")
    return result


def requests_at(store: Store, node: int) -> Json:
    seconds = store.settings.seconds
    stale = one_client(store, node, "local", 4, seconds / 3)
    result = {"write": stale["write_p50_ms"], "stale read": stale["read_p50_ms"], "other_cores": stale["other_cores"],
              "linearizable read": one_client(store, node, "linearizable", 4, seconds * 2 / 3)["read_p50_ms"]}
    if isinstance(store, Sites):
        result["token read"] = one_client(store, node, "token", 1, seconds / 3)["read_p50_ms"]
    return result


def measure_requests(settings: Settings) -> Rounds:
    with long_links(ROUND_TRIP_MS) as links, contextlib.ExitStack() as stack:
        sites = stack.enter_context(Sites(settings, relay=links.relay))
        stores: dict[str, Store] = {"": sites}
        if settings.has("etcd"):
            stores["etcd's "] = stack.enter_context(Etcd(settings, relay=links.relay))
        replica = sites.add_replica(links.relay(sites.follower_ports()[0]))
        places: dict[str, Contender] = {}
        for owner, store in stores.items():
            fill(store, KEYS)
            nodes = {"leader": store.order[0], "follower": store.order[-1]} | ({} if owner else {"replica": replica})
            places |= {owner + role: functools.partial(requests_at, store, node) for role, node in nodes.items()}
        rounds = in_turn(settings, places, "linearizable read")
    return rounds


def far_leader(settings: Settings) -> Json:
    """The time of a write beside two voters, when the third has just begun to lead, and later."""
    if "--prefer-leader" in run(settings.program("node"), "serve", "--help").stdout:
        settings = dataclasses.replace(settings, node_flags=[*settings.node_flags, "--prefer-leader", "n1,n2"])
    else:
        say("  this node has no --prefer-leader")
    with one_far_voter(settings, leader=FAR) as sites:
        def write_ms() -> float:
            return load(sites, work="write", connections=1, rate=50, write_port=sites.ports[NEAR])["write_p50_ms"]

        began, seconds = time.monotonic(), 30 * settings.seconds
        at_first = write_ms()
        time.sleep(max(0, began + seconds - time.monotonic()))
        return {"seconds": seconds, "at_first": at_first, "later": write_ms()}


def quiet_reads(settings: Settings, quiet_s: float) -> list[bool]:
    """Returns for each read whether it has waited. HTTP gives them its default staleness bound."""
    pauses, waited = max(1, round(5 * settings.seconds)), []
    with long_links(ROUND_TRIP_MS) as links, Sites(settings, relay=links.relay) as sites:
        token = sites.call(sites.order[0], "PUT", "/v1/keys/x", 1)[0]["Tidemark-Session"]
        for pause in range(pauses):
            time.sleep(quiet_s * (1 + pause / pauses / 5))  # equal pauses could stay in step with a timer of the nodes
            for node in sites.order[1:]:
                headers, value = sites.call(node, "GET", "/v1/keys/x", token=token)
                if value.strip() != b"1":
                    raise Failed(f"a token read has returned {value!r}")
                waited.append(headers["Tidemark-Waited-Ms"] != "0" or headers["Tidemark-Served-By"] != f"n{node}")
    return waited


def mirror_reads(sites: Sites, node: int) -> list[int]:
    """Returns how many were answered from memory, and how many there were."""
    reads = max(1, round(50 * sites.settings.seconds))
    sites.insist(type="write", key="flags/x", value=1)
    sites.settle()
    return [int(run(*PYTHON, READERS / "mirror.py", sites.http_ports[node], reads).stdout), reads]


def mirrors(settings: Settings) -> Json:
    with long_links(MIRROR_VOTERS_MS) as links, Sites(settings, relay=links.relay) as sites:
        at_follower = mirror_reads(sites, sites.order[-1])
    with long_links(MIRROR_REPLICA_MS) as links, Sites(settings) as sites:
        replica = sites.add_replica(links.relay(sites.follower_ports()[0]))
        return {"follower": at_follower, "replica": mirror_reads(sites, replica)}


def measure_waits(settings: Settings) -> Json:
    """These parts are idle most of the time, so they run side by side."""
    quiet_s = 2.5 * settings.seconds
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        far, mirrored = pool.submit(far_leader, settings), pool.submit(mirrors, settings)
        quiet = [pool.submit(quiet_reads, settings, quiet_s) for _ in range(2)]
        return {"far_leader": far.result(), "mirrors": mirrored.result(), "quiet_s": quiet_s,
                "waited": [read for cluster in quiet for read in cluster.result()]}


def measure_regions(settings: Settings) -> Json:
    say(f"each kind of request, with {ROUND_TRIP_MS} ms between the sites")
    results: Json = {"requests": measure_requests(settings)}
    say("a far leader, reads after a quiet time, and mirrors")
    results |= measure_waits(settings)
    say("a catch-up")
    results["catch_up"] = measure_catch_up(settings)
    say("objects and strings")
    return results | {"objects": measure_objects(settings)}


def report_regions(results: Json) -> Report:
    places, kinds = dict(results["requests"]), dict(results["objects"])
    far, waited, catch_up = results["far_leader"], results["waited"], results["catch_up"]
    columns = [place if place.startswith("etcd") else f"Tidemark's {place}" for place in places]
    requests = table(["median latency, in ms", *columns], [
        [request, *(short(median(rounds, request)) if request in rounds[0] else "-" for rounds in places.values())]
        for request in REQUESTS])

    def cpu(field: str) -> str:
        costs = versus(median_round([kinds["objects"], kinds["strings"]], field), field)
        return f"{costs} µs, ratio {ratio(kinds['objects'], kinds['strings'], field)}"

    def hits(place: str) -> str:
        return " of ".join(map(str, results["mirrors"][place]))

    rows = [
        ["a write in a region with two voters, right after the distant third became the leader",
         f"{short(far['at_first'])} ms"],
        [f"a write in a region with two voters, {far['seconds']:g} s after the distant third became the leader",
         f"{short(far['later'])} ms"],
        [f"token reads over HTTP that wait at a follower, after {results['quiet_s']:g} s without requests",
         f"{sum(waited)} of {len(waited)}"],
        [f"reads that a mirror answers from memory, with voters {MIRROR_VOTERS_MS} ms apart", hits("follower")],
        [f"reads that a mirror answers from memory, at a replica {MIRROR_REPLICA_MS} ms from the voters",
         hits("replica")],
        [f"a follower's catch-up at {LINK_BYTES_PER_S / 1e6:g} MB/s, from the log vs from a snapshot",
         f"{short(catch_up['log'])} vs {short(catch_up['snapshot'])} s"]]
    details = [[f"latency of a linearizable read at the {role}, Tidemark / etcd",
                ratio(places[role], places[f"etcd's {role}"], "linearizable read")]
               for role in ("follower", "leader") if f"etcd's {role}" in places]
    details += [["leader's CPU per key of a batch read, JSON objects vs strings of 1 kB", cpu("batch_us")],
                ["new replica's CPU per key that it loads, JSON objects vs strings of 1 kB", cpu("load_us")]]
    head = ["measurement", "result"]
    return Report(f"{requests}\n\n{table(head, rows, texts=2)}", parts={"details": table(head, details, texts=2)})
