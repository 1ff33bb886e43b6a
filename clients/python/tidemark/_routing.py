"""Holds a process's router, endpoints and probes. Probes run during API calls; they have no thread of their own."""

import contextlib
import logging
import math
import random
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from ._evidence import MARGIN
from ._fallbacks import Address, Dial
from ._http import Broken, Endpoint, Headers, Response
from ._messages import Reply, parse_response
from ._probe import Probe, answer_of
from ._router import Reason, Router
from ._session import Token
from ._steps import Pause, Steps, Task, Wait, any_of

FOREIGN = "it is not of this client's cluster"
_MAX_FIRST_WAIT = 1
_MAX_LOOKUP_WAIT = 0.25
_log = logging.getLogger("tidemark")


class Route(NamedTuple):
    """The endpoint that a client uses, and why the client chose it."""

    endpoint: str
    reason: Reason


class Routing:
    def __init__(self, entries: Sequence[Endpoint], is_nearest: bool, clock: Callable[[], float]) -> None:
        """`entries` has one Endpoint per configured host. Each address in its preferred IP family gets a copy."""
        self._entries, self._is_nearest, self.clock = entries, is_nearest, clock
        # Use SystemRandom, so that workers choose differently even if they are forked or seed `random`.
        self.router = Router(len(entries), is_nearest, random.SystemRandom().random)
        self.endpoints = {at: entry.twin(None) for at, entry in enumerate(entries)}
        # When the next probe or DNS lookup needs attention. The first API call after this time does the work, in
        # `prepare` and `watch`, since probes have no thread.
        self.look_at = -math.inf
        self._lock = threading.RLock()  # guards the router and the endpoints
        self._watcher = threading.Lock()  # held by the one call that is handling the probes
        self._for_probes: dict[int, Endpoint] = {}
        self._probes: dict[int, Probe] = {}
        self._names = [entry.resolver for entry in entries if not entry.resolver.is_literal]
        # For each configured host, the IP addresses for which endpoints have been created.
        self._followed: dict[int, list[Address]] = {}
        # For each endpoint that belongs to another cluster, the cluster id that has already been logged in a warning.
        self._warned: dict[int, str] = {}
        self._settle_at = self._agree_at = math.inf
        self._held_until = -math.inf
        self.follow_names()

    @property
    def route(self) -> Route:
        with self._lock:
            return Route(self.endpoints[self.router.home].name, self.router.reason)

    @contextlib.contextmanager
    def changing(self) -> Iterator[Router]:
        router = self.router
        with self._lock:
            before = router.home, router.reason
            yield router
            has_moved, self.look_at = before != (router.home, router.reason), min(self.look_at, router.probes_at)
        if has_moved:
            self._close_spare()
            _log.info("now using %s (%s)", *self.route)

    def close(self) -> None:
        if self._watcher.acquire(blocking=False):
            self._probes.clear()
            self._watcher.release()
        for endpoint in [*self.endpoints.values(), *self._for_probes.values()]:
            endpoint.close()

    def _close_spare(self) -> None:
        """Closes idle connections to all endpoints but the current one, so that connections do not accumulate.

        Probe connections stay open.
        """
        for at, endpoint in self.endpoints.copy().items():
            if at != self.router.home:
                endpoint.close()

    def awaits_lookup(self, silent: Endpoint, patience: float) -> bool:
        """Returns whether a retry should wait for a DNS lookup, and starts the lookup if it is due.

        The endpoint `silent` has not answered, perhaps because its host name now has a different address.
        """
        resolver, now = silent.resolver, self.clock()
        resolver.hurry()
        if now >= resolver.due_at:
            resolver.look_up(now)
            self.look_at = now
        return bool(resolver.pending) and now < resolver.asked_at + min(patience / 4, _MAX_LOOKUP_WAIT)

    def follow_names(self) -> None:
        """Updates the endpoints to match the addresses that each configured name now resolves to."""
        for rank, entry in enumerate(self._entries):
            if entry.resolver.addresses and entry.resolver.addresses is not self._followed.get(rank):
                with self.changing():
                    self._follow(rank, entry)
                    self.look_at = min(self.look_at, entry.resolver.due_at)

    def _follow(self, rank: int, entry: Endpoint) -> None:
        addresses = entry.resolver.addresses
        if rank not in self._followed:
            self.endpoints[rank].address = addresses[0]
        self._followed[rank] = addresses
        known = {one.address: at for at, one in self.endpoints.items() if one.resolver is entry.resolver}
        for address in addresses:
            if address not in known:
                self.endpoints[self.router.add(rank)] = entry.twin(address)
        # Remove the endpoints whose addresses are no longer in DNS. Remove the current endpoint last, or the client
        # could switch to an endpoint that is about to be removed too.
        for at in sorted(known.values(), key=lambda at: at == self.router.home):
            if self.endpoints[at].address not in addresses:
                self.router.remove(at, self.clock())
                self.endpoints.pop(at).close()
                self._for_probes.pop(at, None)
                self._warned.pop(at, None)

    def renew(self, at: int, writes: bool) -> None:
        """Closes a failed endpoint's idle connections, and schedules an early DNS lookup.

        A new connection may reach a healthy node behind a load balancer, and the host name may have new addresses.
        """
        if endpoint := self.endpoints.get(at):
            endpoint.failures[writes] += 1
            endpoint.close()
            self.hurry(endpoint)

    def fall_back(self, endpoint: Endpoint, began: float) -> None:
        """Counts a failed request against the IP family that the endpoint's name uses."""
        with self._lock:
            endpoint.resolver.fallbacks.failed(endpoint.address, began, self.clock())

    def hurry(self, endpoint: Endpoint) -> None:
        """Schedules an early DNS lookup of the endpoint's name."""
        endpoint.resolver.hurry()
        self.look_at = min(self.look_at, endpoint.resolver.due_at)

    def doubt(self, endpoint: Endpoint) -> None:
        """Schedules an early DNS lookup, because a reply suggests that another service now has the endpoint's address.

        If the lookup is due now, this also closes the idle connections. The next request then needs a new connection,
        and opening a connection waits briefly for the lookup.
        """
        self.hurry(endpoint)
        if self.clock() >= endpoint.resolver.due_at:
            endpoint.close()

    def sample(self, at: int, began: float, headers: Headers) -> None:
        is_forwarded = bool(headers.get("tidemark-forwarded"))
        waited = int(text) / 1000 if (text := headers.get("tidemark-waited-ms")).isdecimal() else 0
        now = self.clock()
        with self.changing() as router:
            router.sampled(at, now - began, waited, is_forwarded, now)

    def check(self, at: int, endpoint: Endpoint, dial: Dial, deadline: float, access: dict[str, str],
              exchange: Steps[Response | Broken]) -> Steps[Response | Broken]:
        """Asks /readyz which cluster the endpoint belongs to, and then sends the request `exchange`.

        Fails without sending the request if the endpoint belongs to another cluster.
        """
        turn = endpoint.resolver.fallbacks.turn
        result = yield from endpoint.exchange("GET", "/readyz", {}, None, deadline, dial)
        if isinstance(result, Broken):
            return result._replace(sent=False)
        with self.changing() as router:
            router.checked(at, answer_of(result, True), self.clock())
            needs_judging = router.needs_judging(at)
        if needs_judging:
            yield from self._judge(at, endpoint, dial, deadline, access)
        self._warn()
        if at not in self.endpoints or router.foreign(at):
            return Broken(ConnectionError(FOREIGN), sent=False, was_kept=False)
        endpoint.checked_turn = turn
        return (yield from exchange)

    def _judge(self, at: int, endpoint: Endpoint, dial: Dial, deadline: float, access: dict[str, str]) -> Steps[None]:
        """Asks whether the endpoint's cluster is a successor of the client's. Only a successor knows its tokens."""
        asked = self.router.cluster, self.router.foreign(at)
        headers = access | {"Tidemark-Session": f"{asked[0]}:1:1:00000000"}
        result = yield from endpoint.exchange("GET", "/v1/key?key=", headers, None, deadline, dial)
        answer = parse_response(result, False) if isinstance(result, Response) else None
        reason = answer.get("reason") if isinstance(answer, dict) else None
        if isinstance(answer, Reply) or str(reason).startswith("token_"):
            with self.changing() as router:
                if asked == (router.cluster, router.foreign(at)):
                    router.judged(at, reason != "token_other_cluster", self.clock())

    def accepts(self, at: int, token: Token) -> bool:
        """Returns whether a reply with this session token comes from the client's cluster."""
        if self.router.is_expected(at, cluster := token.text[:8]):
            return True
        with self.changing() as router:
            router.served(at, cluster, self.clock())
        self._warn()
        return not router.foreign(at)

    def prepare(self, writes: bool, patience: float, deadline: float) -> Steps[None]:
        """Waits for the DNS lookups and first probes that are needed to choose an endpoint."""
        router, now = self.router, self.clock()
        with self._lock:
            resolver = self.endpoints[router.home].resolver
        if not router.is_settled and len(self._entries) == 1:
            # Ignore a DNS error here. The request will hit the same error when it connects, and will report it.
            with contextlib.suppress(OSError, UnicodeError):
                yield from resolver.find(now, deadline)
        elif resolver.is_outdated(now):
            self._held_until = now + _MAX_LOOKUP_WAIT
            resolver.look_up(now)
        if now < self._held_until and (lookup := resolver.pending):
            yield Wait(lookup, min(patience, self._held_until - now))
        self.follow_names()
        limit = self.clock() + min(patience, _MAX_FIRST_WAIT)
        if not router.is_settled:
            self._settle_at = min(self._settle_at, limit)
            yield from self._attend(lambda: -math.inf if router.is_settled else self._settle_at)
            with self.changing():
                router.settle(self.clock())
        if writes and not router.is_agreed:
            self._agree_at = min(self._agree_at, limit)
            yield from self._attend(lambda: -math.inf if router.is_agreed else self._agree_at)
            with self.changing():
                router.agree()
            self._warn()

    def _attend(self, until: Callable[[], float]) -> Steps[None]:
        while (left := until() - self.clock()) > 0:
            if not self.watch():
                yield Pause(min(left, 0.002))
                continue
            try:
                if not self._probes:
                    return
                yield from self.wait([], until() - self.clock())
            finally:
                self.unwatch()

    def watch(self) -> bool:
        """Collects the answers to probes, and starts the probes and DNS lookups that are due.

        Returns False if another call is already handling the probes. If the result is True, call `unwatch` later.
        """
        if not self._watcher.acquire(blocking=False):
            return False
        try:
            self._look(was_waiting=False)
            for resolver in self._names:
                if self.clock() >= resolver.due_at:
                    resolver.look_up(self.clock())
            with self.changing() as router:
                due = {at: self._endpoint_for_probes(at) for at in router.due(self.clock()) if at not in self._probes}
            if due:
                self._close_spare()
            for at, endpoint in due.items():
                self._probes[at] = Probe(endpoint, router.silent_after(self.clock()), self.clock)
                self._conclude(at, is_exact=True)
        except BaseException:
            self._watcher.release()
            raise
        return True

    def unwatch(self) -> None:
        # API calls poll the pending probes and DNS lookups. The polling interval grows with their age, so that an
        # unanswered probe does not slow down every call.
        now = self.clock()
        try:
            began = [probe.advanced_at for probe in self._probes.values()]
            began += [resolver.asked_at for resolver in self._names if resolver.pending]
            self.follow_names()
            with self._lock:
                self.look_at = min([self.router.probes_at, *(resolver.due_at for resolver in self._names),
                                    *(now + (now - time) / 4 for time in began)])
        finally:
            self._watcher.release()

    @property
    def has_probes(self) -> bool:
        return bool(self._probes)

    def wait(self, tasks: Sequence[Task], seconds: float) -> Steps[None]:
        """Waits until one of `tasks` or a probe can make progress, or `seconds` pass. Requires a successful `watch`."""
        silent_at = min(probe.silent_at for probe in self._probes.values())
        yield any_of([*tasks, *(probe.task for probe in self._probes.values())], min(seconds, silent_at - self.clock()))
        self._look(was_waiting=True)

    def _endpoint_for_probes(self, at: int) -> Endpoint:
        endpoint = self.endpoints[at]
        if at not in self._for_probes:
            self._for_probes[at] = endpoint.twin(None)
        self._for_probes[at].address = endpoint.address
        return self._for_probes[at]

    def _look(self, was_waiting: bool) -> None:
        self.follow_names()
        for at, probe in list(self._probes.items()):
            probe.poll()
            self._conclude(at, was_waiting)

    def _conclude(self, at: int, is_exact: bool) -> None:
        probe, now = self._probes[at], self.clock()
        if probe.task.step:
            probe.unanswered_at = now
            return
        del self._probes[at]
        answer = probe.answer(self._is_nearest, is_exact)
        if answer.health == "ready":
            self._settle_at = min(self._settle_at, now + MARGIN)
        if answer.health == "silent" and at == self.router.home:
            probe.endpoint.resolver.hurry()
        with self.changing() as router:
            for needless in router.probed(at, answer, now):
                if needless in self._for_probes:
                    self._for_probes[needless].close()
        if answer.health in ("silent", "unready") and not probe.endpoint.has_connection:
            self.fall_back(self.endpoints.get(at, probe.endpoint), probe.began)
        self._warn()

    def _warn(self) -> None:
        if not self.router.is_agreed:
            return
        with self._lock:
            new = [(at, endpoint, cluster) for at, endpoint in self.endpoints.items()
                   if (cluster := self.router.foreign(at)) not in (None, self._warned.get(at))]
            self._warned.update((at, str(cluster)) for at, _, cluster in new)
        for _, endpoint, cluster in new:
            _log.warning("not using %s, which belongs to another cluster (%s)", endpoint.description, cluster)
