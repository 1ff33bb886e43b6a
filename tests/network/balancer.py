"""A TCP load balancer that works as a Service of Kubernetes does."""
import contextlib
import itertools
import socket
import threading
from collections.abc import Callable

import loopback


class Balancer(loopback.Relay):
    """Gives new connections in turn to the ports of `probes_by_port` that are ready, and never moves or closes one."""

    def __init__(self) -> None:
        self.probes_by_port: dict[int, Callable[[], bool]] = {}  # each with its probe
        self.ready_ports: list[int] = []
        self._rotation, self._closed = itertools.count(), threading.Event()
        super().__init__(0)
        loopback.in_background(self._probe_servers)

    def close(self) -> None:
        self._closed.set()
        super().close()

    def next_target(self) -> tuple[str, int]:
        if not (ready := self.ready_ports):
            raise ConnectionRefusedError("no server is ready")
        return loopback.LOCALHOST, ready[next(self._rotation) % len(ready)]

    def _forward(self, source: socket.socket, sink: socket.socket, source_port: int, is_backward: bool) -> None:
        """Without the small packets of a relay, whose threads would starve the other links of this process."""
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                sink.sendall(data)
        for end in source, sink:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def _probe_servers(self) -> None:
        while not self._closed.wait(1):
            self.ready_ports = [port for port, is_ready in list(self.probes_by_port.items()) if is_ready()]
