"""A health probe: sends one request for /readyz and interprets the response."""

import contextlib
import math
import re
import socket
import struct
import sys
from collections.abc import Callable

from ._evidence import Answer, Health
from ._http import Broken, Endpoint, Response
from ._steps import Ready, Task

_KERNEL_TICK = 0.005


def answer_of(response: Response, is_nearest: bool) -> Answer:
    """Converts a response from /readyz to an Answer. The caller fills in the round-trip times."""
    get = response.headers.get
    # A proxy that does not forward /readyz may answer 404. So in "ordered" routing mode, any status below 500 counts as
    # ready. Otherwise the client would never fail back to such a proxy.
    is_ready = response.status == 200 or (not is_nearest and response.status < 500)
    health: Health = "unready" if not is_ready else "stale" if is_nearest and get("tidemark-stale") else "ready"
    cluster = get("tidemark-cluster")
    return Answer(health, cluster=cluster if re.fullmatch("[0-9a-f]+", cluster) else None,
                  has_leader=bool(get("tidemark-leader")) and health != "stale",
                  is_replica=bool(get("tidemark-replica")))


def _seconds_since_input(sock: socket.socket) -> float:
    """Returns how long ago the socket last received data, or 0 if that is unknown. Only Linux reports this time.

    No thread is dedicated to probes, so the client may read a probe's answer long after the answer arrived.
    """
    with contextlib.suppress(OSError, struct.error):
        if sys.platform == "linux":
            last_data_recv, = struct.unpack_from("I", sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 56), 52)
            return max(last_data_recv / 1000 - _KERNEL_TICK, 0)
    return 0


class Probe:
    def __init__(self, endpoint: Endpoint, patience: float, clock: Callable[[], float]) -> None:
        # The callback below captures this list instead of `self`. A reference cycle would keep the socket open until
        # the garbage collector runs.
        sent_at: list[float] = []
        self.endpoint, self._patience, self._clock, self._sent_at = endpoint, patience, clock, sent_at
        self.began = clock()
        self.task: Task[Response | Broken] = Task(
            endpoint.exchange("GET", "/readyz", {}, None, math.inf, on_send=lambda: sent_at.append(clock())))
        self.advanced_at = self.unanswered_at = clock()
        self._found_late_by = 0.0

    @property
    def silent_at(self) -> float:
        return self.advanced_at + self._patience

    def poll(self) -> None:
        step = self.task.step
        if self.task.poll():
            self.advanced_at = self._clock()
            if not self.task.step and isinstance(step, Ready):
                self._found_late_by = _seconds_since_input(step.sock)
        elif self._clock() >= self.silent_at:
            self.task.expire()

    def answer(self, is_nearest: bool, is_exact: bool) -> Answer:
        """Returns the finished probe's result. `is_exact` means that the response was read as soon as it arrived."""
        if not isinstance(self.task.result, Response):
            return Answer("silent")
        most = max(self._clock() - self._found_late_by - self._sent_at[0], 0)
        least = most if is_exact else min(self.unanswered_at - self._sent_at[0], most)
        answer = answer_of(self.task.result, is_nearest)
        return answer._replace(least=least, most=most, is_closed=not self.endpoint.has_connection)
