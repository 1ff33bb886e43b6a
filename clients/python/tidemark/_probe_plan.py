"""Decides which endpoints to probe, so that the cost of probing is bounded however many endpoints there are.

An endpoint is "watched" while the client keeps a probe connection to it open. Watched endpoints are probed in every
round. Occasionally the client also sends an extra probe to an unwatched endpoint. If too many endpoints are watched
after that, the client stops watching the least useful endpoint.

The first round probes all candidates. If there are at most _MAX_WATCHED_ENDPOINTS, so does every round.
"""

import math
from collections.abc import Callable

from ._endpoint_stats import RTT_TOLERANCE_SECONDS, Backoff, EndpointStats, ProbeResult

_MAX_WATCHED_ENDPOINTS = 5
_CONNECT_INTERVAL_SECONDS = 11  # a handshake costs a node far more than a probe
_RECONNECT_BACKOFF_SECONDS = 4


class ProbePlan:
    def __init__(self, prefers_nearest: bool) -> None:
        self.watched: set[EndpointStats] = set()
        self._prefers_nearest = prefers_nearest
        self._next_connect_at = -math.inf
        self._extra_probe_count = 0
        self._last_probed_at: dict[EndpointStats, float] = {}
        self._reconnect_backoffs: dict[EndpointStats, Backoff] = {}  # of endpoints that are not ready

    def remove_endpoint(self, endpoint: EndpointStats) -> None:
        self.watched.discard(endpoint)
        self._last_probed_at.pop(endpoint, None)
        self._reconnect_backoffs.pop(endpoint, None)

    def has_stable_connection(self, endpoint: EndpointStats) -> bool:
        """Whether the endpoint has an open probe connection, and no reconnect is planned."""
        return endpoint in self.watched and endpoint not in self._reconnect_backoffs

    def plan_round(self, candidates: list[EndpointStats], current: EndpointStats, now: float) -> list[EndpointStats]:
        """Returns the candidates to probe in this round."""
        if len(candidates) <= _MAX_WATCHED_ENDPOINTS:
            return candidates
        due = {endpoint for endpoint in candidates
               if endpoint is current or endpoint in self.watched
               or not (endpoint.was_probed or endpoint in self._last_probed_at)}
        is_connecting = not due <= self.watched
        extra_probes = int(not is_connecting and now >= self._next_connect_at)
        if not current.is_ready:
            extra_probes = max(extra_probes, _MAX_WATCHED_ENDPOINTS - len(due))
        for _ in range(min(extra_probes, len(candidates) - len(due))):
            due.add(self._choose_extra_probe([endpoint for endpoint in candidates if endpoint not in due], current))
        if is_connecting or extra_probes:
            self._next_connect_at = now + _CONNECT_INTERVAL_SECONDS
        self._last_probed_at.update(dict.fromkeys(due, now))
        return [endpoint for endpoint in candidates if endpoint in due]

    def on_probe_result(self, endpoint: EndpointStats, result: ProbeResult, current: EndpointStats,
                        is_usable: Callable[[EndpointStats], bool], now: float) -> list[EndpointStats]:
        """Records a probe's result. Returns the endpoints whose probe connections the caller should close."""
        if result.health == "silent" or result.is_connection_closed:
            self.watched.discard(endpoint)
        else:
            self.watched.add(endpoint)
        to_close = {endpoint} if self._is_reconnect_due(endpoint, result, now) else set()
        if not self._prefers_nearest:
            to_close |= {other for other in self.watched if other.rank >= current.rank}
        if not to_close and len(self.watched) > _MAX_WATCHED_ENDPOINTS:
            to_close = {self._find_least_useful(current, is_usable)}
        self.watched -= to_close
        return sorted(to_close, key=lambda other: other.id)

    def _is_reconnect_due(self, endpoint: EndpointStats, result: ProbeResult, now: float) -> bool:
        """Whether to reconnect to an endpoint that keeps answering but is not ready.

        If the endpoint is a load balancer, a new connection may reach a healthy node. Reconnects back off, because a
        handshake costs a node far more than a probe.
        """
        if result.health == "ready":
            self._reconnect_backoffs.pop(endpoint, None)
        backoff = self._reconnect_backoffs.get(endpoint)
        if result.health in ("ready", "silent") or (backoff and now < backoff.ends_at):
            return False
        self._reconnect_backoffs.setdefault(endpoint, Backoff(_RECONNECT_BACKOFF_SECONDS)).start(now)
        return backoff is not None

    def _choose_extra_probe(self, unwatched: list[EndpointStats], current: EndpointStats) -> EndpointStats:
        """Picks one of the endpoints that have no open probe connection.

        Every second pick prefers endpoints that may be faster than the current one (in "nearest" mode) or are listed
        first.
        """
        self._extra_probe_count += 1
        if self._extra_probe_count % 2 and self._prefers_nearest:
            max_rtt = current.best_latency - RTT_TOLERANCE_SECONDS
            unwatched = [endpoint for endpoint in unwatched if endpoint.min_rtt < max_rtt] or unwatched
        elif self._extra_probe_count % 2:
            first_rank = min(endpoint.rank for endpoint in unwatched)
            unwatched = [endpoint for endpoint in unwatched if endpoint.rank == first_rank]
        return min(unwatched, key=lambda endpoint: (
            self._last_probed_at.get(endpoint, -math.inf), endpoint.tie_breaker, endpoint.id))

    def _find_least_useful(self, current: EndpointStats, is_usable: Callable[[EndpointStats], bool]) -> EndpointStats:
        others = self.watched - {current}
        if not self._prefers_nearest:
            return max(others, key=lambda endpoint: (endpoint.rank, endpoint.id))
        if unusable := [endpoint for endpoint in others if not is_usable(endpoint)]:
            return max(unusable, key=lambda endpoint: (endpoint.min_rtt, endpoint.tie_breaker, endpoint.id))
        near_latency = min(endpoint.best_latency for endpoint in others) + RTT_TOLERANCE_SECONDS
        return max(others,
                   key=lambda endpoint: (max(endpoint.best_latency, near_latency), endpoint.tie_breaker, endpoint.id))
