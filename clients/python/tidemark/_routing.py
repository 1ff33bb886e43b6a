"""A process's router, with the probes that inform it. There is no thread: calls start and watch the probes."""

import contextlib
import json
import logging
import math
import random
import threading
import urllib.parse
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from ._http import Broken, Endpoint, Headers, Response
from ._router import MARGIN, Reason, Router
from ._steps import Pause, Steps, Task, any_of

_SILENT_AFTER = 1.5
_MAX_FIRST_WAIT = 1
_log = logging.getLogger("tidemark")


class Route(NamedTuple):
    """The endpoint that a client uses, and why it went there."""

    endpoint: str
    reason: Reason


class _Probe:
    def __init__(self, endpoint: Endpoint, clock: Callable[[], float]) -> None:
        sent_at: list[float] = []  # not in `self`, because a cycle would leave the socket to the garbage collector
        self.sent_at = sent_at
        self.task: Task[Response | Broken] = Task(
            endpoint.exchange("GET", "/readyz", {}, None, math.inf, on_send=lambda: sent_at.append(clock())))
        self.advanced_at = self.unanswered_at = clock()


def _node_in(response: Response) -> str | None:
    try:
        return json.loads(response.body)["node"]
    except (ValueError, LookupError, TypeError):
        return None


class Routing:
    def __init__(self, endpoints: Sequence[Endpoint], is_nearest: bool, clock: Callable[[], float]) -> None:
        """The endpoints are for probes only."""
        self._endpoints, self._is_nearest, self.clock = endpoints, is_nearest, clock
        # Workers that are forked, or that seed the module's generator, must still draw differently.
        self.router = Router(len(endpoints), is_nearest, random.SystemRandom().random)
        self.look_at = self.router.probes_at  # from then on, a call has to `watch`
        self._lock = threading.RLock()  # for the router
        self._watcher = threading.Lock()  # held by the one call that attends to the probes
        self._probes: dict[int, _Probe] = {}
        self._nodes: dict[int, str | None] = {}  # who has answered an endpoint's probe
        self._settle_at = math.inf

    @property
    def route(self) -> Route:
        with self._lock:
            return Route(self._endpoints[self.router.home].name, self.router.reason)

    @contextlib.contextmanager
    def changing(self) -> Iterator[Router]:
        with self._lock:
            before = self.route
            yield self.router
            after, self.look_at = self.route, min(self.look_at, self.router.probes_at)
        if after != before:
            _log.info("now using %s (%s)", *after)

    def close(self) -> None:
        if self._watcher.acquire(blocking=False):
            self._probes.clear()
            self._watcher.release()
        for endpoint in self._endpoints:
            endpoint.close()

    def sample(self, at: int, began: float, headers: Headers) -> None:
        node, served_by = self._nodes.get(at), urllib.parse.unquote(headers.get("tidemark-served-by"))
        waited = int(text) / 1000 if (text := headers.get("tidemark-waited-ms")).isdecimal() else 0
        now = self.clock()
        with self.changing() as router:
            router.sampled(at, now - began, waited, bool(node and served_by and node != served_by), now)

    def settle(self, patience: float) -> Steps[None]:
        """Waits until the first probes have shown where to go."""
        self._settle_at = min(self._settle_at, self.clock() + min(patience, _MAX_FIRST_WAIT))
        while not self.router.is_settled and (left := self._settle_at - self.clock()) > 0:
            if not self.watch():
                yield Pause(min(left, 0.002))
                continue
            try:
                while self._probes and (left := self._settle_at - self.clock()) > 0:
                    yield from self.wait([], left)
                break
            finally:
                self.unwatch()
        with self.changing() as router:
            router.settle(self.clock())

    def watch(self) -> bool:
        """Collects the answers that have come, and starts the probes that are due. If true, `unwatch` must follow."""
        if not self._watcher.acquire(blocking=False):
            return False
        try:
            self._look(was_waiting=False)
            with self.changing() as router:
                due = router.due(self.clock())
            for at in due:
                if at not in self._probes:
                    self._probes[at] = _Probe(self._endpoints[at], self.clock)
                    self._conclude(at, is_exact=True)
        except BaseException:
            self._watcher.release()
            raise
        return True

    def unwatch(self) -> None:
        # The older a probe is, the fewer calls look at it. Otherwise a silent endpoint would make all calls dearer.
        now = self.clock()
        looks = [now + (now - probe.advanced_at) / 4 for probe in self._probes.values()]
        with self._lock:
            self.look_at = min([self.router.probes_at, *looks])
        self._watcher.release()

    @property
    def has_probes(self) -> bool:
        return bool(self._probes)

    def wait(self, tasks: Sequence[Task], seconds: float) -> Steps[None]:
        """For the call that watches. Ends when one of its tasks can go on, or a probe has."""
        silent_at = min(probe.advanced_at for probe in self._probes.values()) + _SILENT_AFTER
        yield any_of([*tasks, *(probe.task for probe in self._probes.values())], min(seconds, silent_at - self.clock()))
        self._look(was_waiting=True)

    def _look(self, was_waiting: bool) -> None:
        for at, probe in list(self._probes.items()):
            if probe.task.poll():
                probe.advanced_at = self.clock()
            elif self.clock() >= probe.advanced_at + _SILENT_AFTER:
                probe.task.expire()
            self._conclude(at, was_waiting)

    def _conclude(self, at: int, is_exact: bool) -> None:
        probe, now = self._probes[at], self.clock()
        if probe.task.step:
            probe.unanswered_at = now
            return
        del self._probes[at]
        result, is_ready, least, most = probe.task.result, False, math.inf, math.inf
        if isinstance(result, Response):
            most = now - probe.sent_at[0]
            least = most if is_exact else probe.unanswered_at - probe.sent_at[0]
            # A plain list must also return to a proxy that does not pass /readyz on.
            is_ready = result.status == 200 or (not self._is_nearest and result.status < 500)
        if isinstance(result, Response) and is_ready:
            self._nodes[at] = _node_in(result)
            self._settle_at = min(self._settle_at, now + MARGIN)
        else:
            self._endpoints[at].leave()  # another address of the name, or node behind the balancer, may be well
        with self.changing() as router:
            router.probed(at, is_ready, least, most, now)
