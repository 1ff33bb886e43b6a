"""Voters and replicas with long links between them."""
import contextlib
import http.client
import json
import math
import sys
from collections.abc import Iterator, Sequence

from fleets import Fleet
from settings import TOP, Failed, Settings
from stores import HOST

sys.path.append(str(TOP / "bench/cluster"))
from slow_links import SlowLinks  # type: ignore[import]

ROUND_TRIP_MS = 80
FAR, NEAR = 0, 1  # voters of `one_far_voter`


class Sites(Fleet):
    """All its nodes serve HTTP too."""

    def command(self, node: int) -> list[object]:
        return [*super().command(node), "--http-listen", f"{HOST}:{self.http_ports[node]}"]

    def add_replica(self, upstream_port: int | Sequence[int], *flags: object) -> int:
        self.http_ports.append(self.stack.port())
        return super().add_replica(upstream_port, *flags)

    def call(self, node: int, method: str, path: str, body: object = None,
             token: str = "new") -> tuple[http.client.HTTPMessage, bytes]:
        """Returns the headers and the body of a reply that must be a success."""
        with contextlib.closing(http.client.HTTPConnection(HOST, self.http_ports[node], timeout=30)) as link:
            link.request(method, path, None if body is None else json.dumps(body),
                         {"Tidemark-Session": token, "Content-Type": "application/json"})
            reply = link.getresponse()
            if reply.status != 200:
                raise Failed(f"{method} {path} has failed: {reply.read(300)!r}")
            return reply.headers, reply.read()

    def insist(self, **body: object) -> None:
        """Repeats a request at the leader until it succeeds."""
        self.until(lambda: self.ask(self.order[0], **body)["type"] != "error", f"a successful {body['type']}")


@contextlib.contextmanager
def long_links(round_trip_ms: int, bytes_per_s: float = math.inf) -> Iterator[SlowLinks]:
    with contextlib.closing(SlowLinks()) as links:
        links.slow_down(round_trip_ms / 1000, bytes_per_s)
        yield links


@contextlib.contextmanager
def one_far_voter(settings: Settings, leader: int, bytes_per_s: float = math.inf) -> Iterator[Sites]:
    """A connection between voters carries messages one way. So those to the far voter get the whole delay."""
    with (long_links(2 * ROUND_TRIP_MS, bytes_per_s) as links,
          Sites(settings, relay=lambda port: port if links.relays else links.relay(port)) as sites):
        if sites.order[0] != leader:
            sites.insist(type="transfer_leader", to=f"n{leader}")
            sites.settle()
        yield sites
