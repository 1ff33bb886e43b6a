"""A TCP load balancer that works as a Service of Kubernetes does."""
import contextlib
import itertools
import socket
import threading
from collections.abc import Callable

import loopback


class Balancer(loopback.Relay):
    """Gives new connections in turn to the ports of `servers` that are ready, and never moves or closes one."""

    def __init__(self) -> None:
        self.servers: dict[int, Callable[[], bool]] = {}  # each with its probe
        self.ready: list[int] = []
        self._turns, self._closed = itertools.count(), threading.Event()
        super().__init__(0)
        loopback.in_background(self._probe)

    def close(self) -> None:
        self._closed.set()
        super().close()

    def next_target(self) -> tuple[str, int]:
        if not (ready := self.ready):
            raise ConnectionRefusedError("no server is ready")
        return loopback.LOCALHOST, ready[next(self._turns) % len(ready)]

    def _forward(self, source: socket.socket, sink: socket.socket, origin: int, back: bool) -> None:
        """Without the small packets of a relay, whose threads would starve the other links of this process."""
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                sink.sendall(data)
        for end in source, sink:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def _probe(self) -> None:
        while not self._closed.wait(1):
            self.ready = [port for port, is_ready in list(self.servers.items()) if is_ready()]
