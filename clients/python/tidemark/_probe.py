"""A health probe: sends one request for /readyz and interprets the response."""

import contextlib
import math
import re
import socket
import struct
import sys
from collections.abc import Callable

from ._endpoint_stats import Health, ProbeResult
from ._http import Endpoint, Response, TransportFailure
from ._steps import SocketWait, Task

_KERNEL_TICK_SECONDS = 0.005  # the kernel counts the time since the last input only in ticks


def parse_probe_response(response: Response, prefers_nearest: bool) -> ProbeResult:
    """Converts a response from /readyz to a ProbeResult. The caller fills in the round-trip times."""
    get_header = response.headers.get
    # A proxy that does not forward /readyz may answer 404. So in "ordered" routing mode, any status below 500 counts as
    # ready. Otherwise the client would never fail back to such a proxy.
    is_ready = response.status == 200 or (not prefers_nearest and response.status < 500)
    health: Health = ("unready" if not is_ready
                      else "stale" if prefers_nearest and get_header("tidemark-stale") else "ready")
    cluster = get_header("tidemark-cluster")
    return ProbeResult(health, cluster=cluster if re.fullmatch("[0-9a-f]+", cluster) else None,
                       has_leader=bool(get_header("tidemark-leader")) and health != "stale",
                       is_replica=bool(get_header("tidemark-replica")))


def _seconds_since_input(sock: socket.socket) -> float:
    """Returns how long ago the socket last received data, or 0 if that is unknown. Only Linux reports this time.

    No thread is dedicated to probes, so the client may read a probe's answer long after the answer arrived.
    """
    with contextlib.suppress(OSError, struct.error):
        if sys.platform == "linux":
            last_data_recv, = struct.unpack_from("I", sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 56), 52)
            return max(last_data_recv / 1000 - _KERNEL_TICK_SECONDS, 0)
    return 0


class Probe:
    def __init__(self, endpoint: Endpoint, timeout: float, clock: Callable[[], float]) -> None:
        # The callback below captures this list instead of `self`. A reference cycle would keep the socket open until
        # the garbage collector runs.
        sent_at: list[float] = []
        self.endpoint, self._timeout, self._clock, self._sent_at = endpoint, timeout, clock, sent_at
        self.started_at = clock()
        self.task: Task[Response | TransportFailure] = Task(
            endpoint.exchange("GET", "/readyz", {}, None, math.inf, on_send=lambda: sent_at.append(clock())))
        self.last_progress_at = self.last_seen_pending_at = clock()
        self._read_delay = 0.0

    @property
    def expires_at(self) -> float:
        return self.last_progress_at + self._timeout

    def poll(self) -> None:
        step = self.task.waiting_for
        if self.task.poll():
            self.last_progress_at = self._clock()
            if not self.task.waiting_for and isinstance(step, SocketWait):
                self._read_delay = _seconds_since_input(step.sock)
        elif self._clock() >= self.expires_at:
            self.task.time_out()

    def result(self, prefers_nearest: bool, was_read_at_once: bool) -> ProbeResult:
        """Call this after the probe has finished. `was_read_at_once` means that its response was read on arrival."""
        if not isinstance(self.task.result, Response):
            return ProbeResult("silent")
        max_rtt = max(self._clock() - self._read_delay - self._sent_at[0], 0)
        min_rtt = max_rtt if was_read_at_once else min(self.last_seen_pending_at - self._sent_at[0], max_rtt)
        parsed = parse_probe_response(self.task.result, prefers_nearest)
        return parsed._replace(min_rtt=min_rtt, max_rtt=max_rtt,
                               is_connection_closed=not self.endpoint.has_idle_connection)
