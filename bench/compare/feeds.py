"""The scenario about the feed of a read replica: what it carries over a long link, and what it costs."""
import concurrent.futures
import contextlib
import functools
import secrets
import socket
import sys
import time
from collections.abc import Callable

from fleets import Fleet
from measure import (
    Contender,
    Rounds,
    fill,
    in_turn,
    median_round,
    ratio,
    short,
    versus,
)
from replicas import ROUND_TRIP_MS, WRITES_PER_S, cores_used, own_write_at
from report import Report, table
from settings import TOP, Failed, Json, Settings, say
from stores import HOST

sys.path.append(str(TOP / "bench/cluster"))
from slow_links import SlowLinks  # type: ignore[import]

LONG_ROUND_TRIP_MS = 300
LINK_BYTES_PER_S = 20e6
VALUE_BYTES, VALUES_PER_WRITE = 10_000, 25
SUBSCRIBERS = 6

Row = tuple[str, str, Rounds]  # its title, and the field of the rounds that it shows


def time_stream(links: SlowLinks, size: int) -> float:
    def send() -> None:
        with server.accept()[0] as sender:
            sender.sendall(bytes(size))

    with socket.create_server((HOST, 0)) as server, concurrent.futures.ThreadPoolExecutor() as pool:
        server.settimeout(60)
        pool.submit(send)
        began = time.monotonic()
        with socket.create_connection((HOST, links.relay(server.getsockname()[1])), 60) as receiver:
            if sum(map(len, iter(lambda: receiver.recv(1 << 16), b""))) != size:
                raise Failed("the plain stream was cut short")
        return time.monotonic() - began


def time_load(fleet: Fleet, port: int, prefix: str, keys: int) -> float:
    began = time.monotonic()
    replica = fleet.add_replica(port, "--prefix", prefix)
    fleet.until(lambda: fleet.status(replica).applied > 0, "a replica's load", seconds=600)
    took = time.monotonic() - began
    fleet.retire(replica, prefix, keys)
    return took


def measure_link(settings: Settings) -> list[Row]:
    say(f"a replica's load and a plain stream, at {LONG_ROUND_TRIP_MS} ms")
    writes = max(1, round(100 * settings.seconds))
    keys = writes * VALUES_PER_WRITE  # of each half
    half = keys * VALUE_BYTES

    def transfer(time_halves: Callable[[int], float]) -> Json:
        """The difference leaves out the start, because a relay spares a plain stream TCP's slow start."""
        one, both = time_halves(1), time_halves(2)
        return {"mb_per_s": half / 1e6 / (both - one), "whole_s": both}

    with Fleet(settings) as fleet, contextlib.closing(SlowLinks()) as links:
        for write in range(2 * writes):
            # The values are random, so that they do not compress well.
            values = [secrets.token_urlsafe(VALUE_BYTES * 3 // 4) for _ in range(VALUES_PER_WRITE)]
            fleet.ask(fleet.order[0], type="txn", txn=[["w", f"k{write % 2}/{write}/{i}", one] for i, one in enumerate(values)])
        fleet.settle()
        links.slow_down(LONG_ROUND_TRIP_MS / 1000, LINK_BYTES_PER_S)
        port = links.relay(fleet.follower_ports()[0])
        rounds = in_turn(settings, {
            "the feed": lambda: transfer(lambda halves: time_load(fleet, port, "k0" if halves == 1 else "k", halves * keys)),
            "one TCP stream": lambda: transfer(lambda halves: time_stream(links, halves * half))}, "mb_per_s")
    return [(f"MB of values each second, {LONG_ROUND_TRIP_MS} ms from the upstream", "mb_per_s", rounds),
            (f"seconds from the start until {short(2 * half / 1e6)} MB have arrived", "whole_s", rounds)]


def subscribers_cost(fleet: Fleet) -> Json:
    result, (feeding, other) = cores_used(fleet, fleet.order[1:], rate=WRITES_PER_S, connections=16)
    return result | {"us": 1e6 * (feeding - other) / len(fleet.replicas) / result["rate"]}


def measure_costs(settings: Settings) -> list[Row]:
    builds = {"Tidemark": settings}
    if settings.other_node:
        builds["the other build"] = settings.with_node(settings.other_node)
    rows: list[Row] = []

    def add_row(title: str, field: str, contenders: dict[str, Contender]) -> None:
        say(title)
        for fleet in fleets.values():
            fleet.settle()
        rows.append((title, field, in_turn(settings, contenders, field)))

    with contextlib.ExitStack() as stack, contextlib.closing(SlowLinks()) as links:
        fleets = {name: stack.enter_context(Fleet(build)) for name, build in builds.items()}
        for fleet in fleets.values():
            fill(fleet, settings.keys)
        links.slow_down(ROUND_TRIP_MS / 1000)
        for place, is_far in ("beside the upstream", False), (f"{ROUND_TRIP_MS} ms from the upstream", True):
            readers: dict[str, Contender] = {}
            for name, fleet in fleets.items():
                port = fleet.follower_ports()[0]
                readers[name] = functools.partial(own_write_at, fleet, fleet.add_replica(links.relay(port) if is_far else port))
            add_row(f"median ms of a read after one's own write, {place}", "read_p50_ms", readers)
        for fleet in fleets.values():
            while len(fleet.replicas) < SUBSCRIBERS:
                fleet.add_replica(fleet.follower_ports()[0])
        add_row("the upstream's CPU for a subscriber and a write in µs", "us",
                {name: functools.partial(subscribers_cost, fleet) for name, fleet in fleets.items()})
    return rows


def measure_feed(settings: Settings) -> list[Row]:
    return measure_link(settings) + measure_costs(settings)


def report_feed(rows: list[Row]) -> Report:
    def cells(title: str, field: str, rounds: Rounds) -> list[str]:
        figures = versus(median_round(dict(rounds).values(), field), field)
        if len(rounds) == 1:
            return [title, "-", figures, "-"]
        return [title, rounds[1][0], figures, ratio(rounds[0][1], rounds[1][1], field)]

    return Report(table(["what", "beside", "result", "ratio"], [cells(*row) for row in rows], texts=2))
