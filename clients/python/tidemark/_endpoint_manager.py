"""Holds a process's router, endpoints and probes. Probes run during API calls; they have no thread of their own."""

import contextlib
import logging
import math
import random
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from ._endpoint_stats import RTT_TOLERANCE_SECONDS
from ._fallbacks import Address, Dial
from ._http import Endpoint, Headers, Response, TransportFailure
from ._messages import Reply, parse_response
from ._probe import Probe, parse_probe_response
from ._router import Router, SwitchReason
from ._session import Token
from ._steps import FutureWait, Pause, Steps, Task, wait_for_any_task

OTHER_CLUSTER_MESSAGE = "it is not of this client's cluster"
_MAX_INITIAL_WAIT_SECONDS = 1  # for the first probes, so that a silent endpoint delays calls only briefly
_MAX_LOOKUP_WAIT_SECONDS = 0.25  # short, because the known addresses may still work
_log = logging.getLogger("tidemark")


class Route(NamedTuple):
    """The endpoint that a client uses, and why the client chose it."""

    endpoint: str
    reason: SwitchReason


class EndpointManager:
    def __init__(self, configured_hosts: Sequence[Endpoint], prefers_nearest: bool, clock: Callable[[], float]) -> None:
        """Each address in a configured host's preferred IP family gets a copy of the host's Endpoint."""
        self._configured_hosts, self._prefers_nearest, self.clock = configured_hosts, prefers_nearest, clock
        # Use SystemRandom, so that workers choose differently even if they are forked or seed `random`.
        self.router = Router(len(configured_hosts), prefers_nearest, random.SystemRandom().random)
        self.endpoints = {endpoint_id: host.copy_for(None) for endpoint_id, host in enumerate(configured_hosts)}
        # When the next probe or DNS lookup needs attention. The first API call after this time does the work, in
        # `wait_until_routable` and `try_start_probing`, since probes have no thread.
        self.next_poll_at = -math.inf
        self._lock = threading.RLock()  # guards the router and the endpoints
        self._probing_lock = threading.Lock()  # held by the one call that is handling the probes
        self._probe_endpoints: dict[int, Endpoint] = {}
        self._pending_probes: dict[int, Probe] = {}
        self._dns_resolvers = [host.resolver for host in configured_hosts if not host.resolver.is_ip_literal]
        # For each configured host, the IP addresses for which endpoints have been created.
        self._addresses_by_rank: dict[int, list[Address]] = {}
        # For each endpoint that belongs to another cluster, the cluster id that has already been logged in a warning.
        self._reported_other_clusters: dict[int, str] = {}
        self._initial_choice_deadline = self._commit_deadline = math.inf
        self._lookup_wait_deadline = -math.inf
        self.sync_with_dns()

    @property
    def route(self) -> Route:
        with self._lock:
            return Route(self.endpoints[self.router.current_endpoint].name, self.router.switch_reason)

    @contextlib.contextmanager
    def locked_router(self) -> Iterator[Router]:
        router = self.router
        with self._lock:
            before = router.current_endpoint, router.switch_reason
            yield router
            has_switched = before != (router.current_endpoint, router.switch_reason)
            self.next_poll_at = min(self.next_poll_at, router.next_probe_round_at)
        if has_switched:
            self._close_spare_connections()
            _log.info("now using %s (%s)", *self.route)

    def close(self) -> None:
        if self._probing_lock.acquire(blocking=False):
            self._pending_probes.clear()
            self._probing_lock.release()
        for endpoint in [*self.endpoints.values(), *self._probe_endpoints.values()]:
            endpoint.close_idle_connections()

    def _close_spare_connections(self) -> None:
        """Closes idle connections to all endpoints but the current one, so that connections do not accumulate.

        Probe connections stay open.
        """
        for endpoint_id, endpoint in self.endpoints.copy().items():
            if endpoint_id != self.router.current_endpoint:
                endpoint.close_idle_connections()

    def should_wait_for_lookup(self, silent_endpoint: Endpoint, unanswered_seconds: float) -> bool:
        """Returns whether a retry should wait for a DNS lookup, and starts the lookup if it is due.

        The endpoint has not answered, perhaps because its host name now has a different address.
        """
        resolver, now = silent_endpoint.resolver, self.clock()
        resolver.schedule_early_lookup()
        if now >= resolver.next_lookup_at:
            resolver.start_lookup(now)
            self.next_poll_at = now
        return (bool(resolver.pending_lookup)
                and now < resolver.last_lookup_at + min(unanswered_seconds / 4, _MAX_LOOKUP_WAIT_SECONDS))

    def sync_with_dns(self) -> None:
        """Updates the endpoints to match the addresses that each configured name now resolves to."""
        for rank, host in enumerate(self._configured_hosts):
            if host.resolver.addresses and host.resolver.addresses is not self._addresses_by_rank.get(rank):
                with self.locked_router():
                    self._sync_host(rank, host)
                    self.next_poll_at = min(self.next_poll_at, host.resolver.next_lookup_at)

    def _sync_host(self, rank: int, host: Endpoint) -> None:
        addresses = host.resolver.addresses
        if rank not in self._addresses_by_rank:
            self.endpoints[rank].address = addresses[0]
        self._addresses_by_rank[rank] = addresses
        ids_by_address = {endpoint.address: endpoint_id for endpoint_id, endpoint in self.endpoints.items()
                          if endpoint.resolver is host.resolver}
        for address in addresses:
            if address not in ids_by_address:
                self.endpoints[self.router.add_endpoint(rank)] = host.copy_for(address)
        # Remove the endpoints whose addresses are no longer in DNS. Remove the current endpoint last, or the client
        # could switch to an endpoint that is about to be removed too.
        for endpoint_id in sorted(ids_by_address.values(),
                                  key=lambda endpoint_id: endpoint_id == self.router.current_endpoint):
            if self.endpoints[endpoint_id].address not in addresses:
                self.router.remove_endpoint(endpoint_id, self.clock())
                self.endpoints.pop(endpoint_id).close_idle_connections()
                self._probe_endpoints.pop(endpoint_id, None)
                self._reported_other_clusters.pop(endpoint_id, None)

    def reset_connections(self, endpoint_id: int, is_write: bool) -> None:
        """Closes a failed endpoint's idle connections, and schedules an early DNS lookup.

        A new connection may reach a healthy node behind a load balancer, and the host name may have new addresses.
        """
        if endpoint := self.endpoints.get(endpoint_id):
            endpoint.failure_counts[is_write] += 1
            endpoint.close_idle_connections()
            self.schedule_early_lookup(endpoint)

    def record_family_failure(self, endpoint: Endpoint, started_at: float) -> None:
        """Counts a failed request against the IP family that the endpoint's name uses."""
        with self._lock:
            endpoint.resolver.fallbacks.on_request_failed(endpoint.address, started_at, self.clock())

    def schedule_early_lookup(self, endpoint: Endpoint) -> None:
        endpoint.resolver.schedule_early_lookup()
        self.next_poll_at = min(self.next_poll_at, endpoint.resolver.next_lookup_at)

    def recheck_address(self, endpoint: Endpoint) -> None:
        """Schedules an early DNS lookup, because a reply suggests that another service now has the endpoint's address.

        If the lookup is due now, this also closes the idle connections. The next request then needs a new connection,
        and opening a connection waits briefly for the lookup.
        """
        self.schedule_early_lookup(endpoint)
        if self.clock() >= endpoint.resolver.next_lookup_at:
            endpoint.close_idle_connections()

    def sample_read(self, endpoint_id: int, started_at: float, headers: Headers) -> None:
        is_forwarded = bool(headers.get("tidemark-forwarded"))
        waited = int(text) / 1000 if (text := headers.get("tidemark-waited-ms")).isdecimal() else 0
        now = self.clock()
        with self.locked_router() as router:
            router.on_read_sampled(endpoint_id, now - started_at, waited, is_forwarded, now)

    def check_cluster_and_send(self, endpoint_id: int, endpoint: Endpoint, dial: Dial, deadline: float,
                               auth_header: dict[str, str],
                               exchange: Steps[Response | TransportFailure]) -> Steps[Response | TransportFailure]:
        """Asks /readyz which cluster the endpoint belongs to, and then sends the request `exchange`.

        Fails without sending the request if the endpoint belongs to another cluster.
        """
        switch_count = endpoint.resolver.fallbacks.switch_count
        result = yield from endpoint.exchange("GET", "/readyz", {}, None, deadline, dial)
        if isinstance(result, TransportFailure):
            return result._replace(may_have_been_sent=False)
        with self.locked_router() as router:
            router.on_cluster_checked(endpoint_id, parse_probe_response(result, True), self.clock())
            needs_successor_check = router.needs_successor_check(endpoint_id)
        if needs_successor_check:
            yield from self._check_successor(endpoint_id, endpoint, dial, deadline, auth_header)
        self._warn_of_other_clusters()
        if endpoint_id not in self.endpoints or router.other_cluster_of(endpoint_id):
            return TransportFailure(ConnectionError(OTHER_CLUSTER_MESSAGE), may_have_been_sent=False, was_reused=False)
        endpoint.checked_switch_count = switch_count
        return (yield from exchange)

    def _check_successor(self, endpoint_id: int, endpoint: Endpoint, dial: Dial, deadline: float,
                         auth_header: dict[str, str]) -> Steps[None]:
        """Asks whether the endpoint's cluster is a successor of the client's. Only a successor knows its tokens."""
        compared_clusters = self.router.cluster, self.router.other_cluster_of(endpoint_id)
        headers = auth_header | {"Tidemark-Session": f"{compared_clusters[0]}:1:1:00000000"}
        result = yield from endpoint.exchange("GET", "/v1/key?key=", headers, None, deadline, dial)
        reply = parse_response(result, False) if isinstance(result, Response) else None
        reason = reply.get("reason") if isinstance(reply, dict) else None
        if isinstance(reply, Reply) or str(reason).startswith("token_"):
            with self.locked_router() as router:
                if compared_clusters == (router.cluster, router.other_cluster_of(endpoint_id)):
                    router.on_successor_checked(endpoint_id, reason != "token_other_cluster", self.clock())

    def accepts_token(self, endpoint_id: int, token: Token) -> bool:
        """Returns whether a reply with this session token comes from the client's cluster."""
        if self.router.is_expected_cluster(endpoint_id, cluster := token.text[:8]):
            return True
        with self.locked_router() as router:
            router.on_cluster_reported(endpoint_id, cluster, self.clock())
        self._warn_of_other_clusters()
        return not router.other_cluster_of(endpoint_id)

    def wait_until_routable(self, is_write: bool, hedge_delay: float, deadline: float) -> Steps[None]:
        """Waits for the DNS lookups and first probes that are needed to choose an endpoint."""
        router, now = self.router, self.clock()
        with self._lock:
            resolver = self.endpoints[router.current_endpoint].resolver
        if not router.has_initial_endpoint and len(self._configured_hosts) == 1:
            # Ignore a DNS error here. The request will hit the same error when it connects, and will report it.
            with contextlib.suppress(OSError, UnicodeError):
                yield from resolver.ensure_resolved(now, deadline)
        elif resolver.is_outdated(now):
            self._lookup_wait_deadline = now + _MAX_LOOKUP_WAIT_SECONDS
            resolver.start_lookup(now)
        if now < self._lookup_wait_deadline and (lookup := resolver.pending_lookup):
            yield FutureWait(lookup, min(hedge_delay, self._lookup_wait_deadline - now))
        self.sync_with_dns()
        wait_deadline = self.clock() + min(hedge_delay, _MAX_INITIAL_WAIT_SECONDS)
        if not router.has_initial_endpoint:
            self._initial_choice_deadline = min(self._initial_choice_deadline, wait_deadline)
            yield from self._run_probes_until(
                lambda: -math.inf if router.has_initial_endpoint else self._initial_choice_deadline)
            with self.locked_router():
                router.choose_initial_endpoint(self.clock())
        if is_write and not router.is_cluster_committed:
            self._commit_deadline = min(self._commit_deadline, wait_deadline)
            yield from self._run_probes_until(
                lambda: -math.inf if router.is_cluster_committed else self._commit_deadline)
            with self.locked_router():
                router.commit_to_cluster()
            self._warn_of_other_clusters()

    def _run_probes_until(self, get_deadline: Callable[[], float]) -> Steps[None]:
        while (remaining := get_deadline() - self.clock()) > 0:
            if not self.try_start_probing():
                yield Pause(min(remaining, 0.002))
                continue
            try:
                if not self._pending_probes:
                    return
                yield from self.wait_with_probes([], get_deadline() - self.clock())
            finally:
                self.stop_probing()

    def try_start_probing(self) -> bool:
        """Collects the answers to probes, and starts the probes and DNS lookups that are due.

        Returns False if another call is already handling the probes. If the result is True, call `stop_probing` later.
        """
        if not self._probing_lock.acquire(blocking=False):
            return False
        try:
            self._poll_probes(was_waiting=False)
            for resolver in self._dns_resolvers:
                if self.clock() >= resolver.next_lookup_at:
                    resolver.start_lookup(self.clock())
            with self.locked_router() as router:
                due = {endpoint_id: self._endpoint_for_probes(endpoint_id)
                       for endpoint_id in router.take_due_probes(self.clock())
                       if endpoint_id not in self._pending_probes}
            if due:
                self._close_spare_connections()
            for endpoint_id, endpoint in due.items():
                self._pending_probes[endpoint_id] = Probe(endpoint, router.probe_timeout(self.clock()), self.clock)
                self._finish_probe_if_done(endpoint_id, was_read_at_once=True)
        except BaseException:
            self._probing_lock.release()
            raise
        return True

    def stop_probing(self) -> None:
        # API calls poll the pending probes and DNS lookups. The polling interval grows with their age, so that an
        # unanswered probe does not slow down every call.
        now = self.clock()
        try:
            pending_since = [probe.last_progress_at for probe in self._pending_probes.values()]
            pending_since += [resolver.last_lookup_at for resolver in self._dns_resolvers if resolver.pending_lookup]
            self.sync_with_dns()
            with self._lock:
                self.next_poll_at = min([self.router.next_probe_round_at,
                                         *(resolver.next_lookup_at for resolver in self._dns_resolvers),
                                         *(now + (now - since) / 4 for since in pending_since)])
        finally:
            self._probing_lock.release()

    @property
    def has_pending_probes(self) -> bool:
        return bool(self._pending_probes)

    def wait_with_probes(self, tasks: Sequence[Task], seconds: float) -> Steps[None]:
        """Waits until one of `tasks` or a probe can make progress, or `seconds` pass. Call it only while probing."""
        first_expiry = min(probe.expires_at for probe in self._pending_probes.values())
        yield wait_for_any_task([*tasks, *(probe.task for probe in self._pending_probes.values())],
                                min(seconds, first_expiry - self.clock()))
        self._poll_probes(was_waiting=True)

    def _endpoint_for_probes(self, endpoint_id: int) -> Endpoint:
        endpoint = self.endpoints[endpoint_id]
        if endpoint_id not in self._probe_endpoints:
            self._probe_endpoints[endpoint_id] = endpoint.copy_for(None)
        self._probe_endpoints[endpoint_id].address = endpoint.address
        return self._probe_endpoints[endpoint_id]

    def _poll_probes(self, was_waiting: bool) -> None:
        self.sync_with_dns()
        for endpoint_id, probe in list(self._pending_probes.items()):
            probe.poll()
            self._finish_probe_if_done(endpoint_id, was_waiting)

    def _finish_probe_if_done(self, endpoint_id: int, was_read_at_once: bool) -> None:
        probe, now = self._pending_probes[endpoint_id], self.clock()
        if probe.task.waiting_for:
            probe.last_seen_pending_at = now
            return
        del self._pending_probes[endpoint_id]
        result = probe.result(self._prefers_nearest, was_read_at_once)
        if result.health == "ready":
            self._initial_choice_deadline = min(self._initial_choice_deadline, now + RTT_TOLERANCE_SECONDS)
        if result.health == "silent" and endpoint_id == self.router.current_endpoint:
            probe.endpoint.resolver.schedule_early_lookup()
        with self.locked_router() as router:
            for id_to_close in router.on_probe_result(endpoint_id, result, now):
                if id_to_close in self._probe_endpoints:
                    self._probe_endpoints[id_to_close].close_idle_connections()
        if result.health in ("silent", "unready") and not probe.endpoint.has_idle_connection:
            self.record_family_failure(self.endpoints.get(endpoint_id, probe.endpoint), probe.started_at)
        self._warn_of_other_clusters()

    def _warn_of_other_clusters(self) -> None:
        if not self.router.is_cluster_committed:
            return
        with self._lock:
            unreported = [(endpoint_id, endpoint, cluster) for endpoint_id, endpoint in self.endpoints.items()
                          if (cluster := self.router.other_cluster_of(endpoint_id))
                          not in (None, self._reported_other_clusters.get(endpoint_id))]
            self._reported_other_clusters.update((endpoint_id, str(cluster)) for endpoint_id, _, cluster in unreported)
        for _, endpoint, cluster in unreported:
            _log.warning("not using %s, which belongs to another cluster (%s)", endpoint.description, cluster)
