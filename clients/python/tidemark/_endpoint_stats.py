"""What a client knows about one endpoint. A host name has one endpoint for each address in its preferred IP family."""

import dataclasses
import math
from typing import Literal, NamedTuple

RTT_TOLERANCE_SECONDS = 0.015  # endpoints whose round trips differ by at most this count as equally near
STALE_PENALTY_SECONDS = 60  # added to a stale endpoint's round trip, so that any endpoint with fresh data is preferred
_MAX_BACKOFF_SECONDS = 32
_BACKOFF_RESET_SECONDS = 60  # a backoff that ended this long ago starts from its minimum again

# A probe reports "stale" if the endpoint is ready, but is serving outdated data because of stale-if-error.
Health = Literal["ready", "stale", "unready", "silent"]


class ProbeResult(NamedTuple):
    """The probe's round trip took at least `min_rtt` and at most `max_rtt` seconds."""

    health: Health
    min_rtt: float = math.inf
    max_rtt: float = math.inf
    cluster: str | None = None
    has_leader: bool = False
    is_replica: bool = False
    is_connection_closed: bool = False  # by the endpoint


@dataclasses.dataclass(slots=True)
class Backoff:
    min_delay: float
    ends_at: float = -math.inf
    delay: float = 0

    def start(self, now: float) -> None:
        is_repeated = now < self.ends_at + _BACKOFF_RESET_SECONDS
        self.delay = min(2 * self.delay, _MAX_BACKOFF_SECONDS) if is_repeated else self.min_delay
        self.ends_at = now + self.delay


@dataclasses.dataclass(slots=True, eq=False)
class EndpointStats:
    id: int
    rank: int  # the position of the endpoint's host in the configured list
    tie_breaker: float  # random and fixed, so that different clients probe different endpoints
    # The round-trip times of the last two probes. Infinity means that the endpoint was unreachable or not ready, that a
    # request to the endpoint has failed, or (in "nearest" routing mode) that the endpoint has not been probed yet.
    previous_rtt: float
    latest_rtt: float
    was_probed: bool = False
    min_rtt: float = math.inf  # of all probes so far
    is_lagging: bool = False  # the last probe reported "unready", and no request has failed since
    is_stale: bool = False
    is_replica: bool = False
    answered_at: float = -math.inf
    served_at: float = -math.inf
    cluster_checked_at: float = -math.inf
    unanswered_at: float = -math.inf  # when a probe or try last went unanswered; reset when a probe is answered
    avoid_as_forwarder_until: float = -math.inf
    failure_backoff: Backoff = dataclasses.field(default_factory=lambda: Backoff(2))
    # Seconds added to the endpoint's probe times after its reads were delayed or stale, which a probe may not reveal.
    # Cleared by an undelayed read, or by a probe after `penalty_backoff` ends.
    read_penalty: float = 0
    penalty_backoff: Backoff = dataclasses.field(default_factory=lambda: Backoff(16))
    # The kinds of call (such as "read" or "write") for which this endpoint has accepted the access token.
    accepted_call_kinds: set[str] = dataclasses.field(default_factory=set)
    denied_at: float = -math.inf

    @property
    def is_ready(self) -> bool:
        return self.latest_rtt < math.inf

    @property
    def latency_penalty(self) -> float:
        return STALE_PENALTY_SECONDS if self.is_stale else self.read_penalty

    @property
    def best_latency(self) -> float:
        return min(self.previous_rtt, self.latest_rtt) + self.latency_penalty

    @property
    def worst_latency(self) -> float:
        return max(self.previous_rtt, self.latest_rtt) + self.latency_penalty

    def is_usable(self, now: float) -> bool:
        return (self.latest_rtt < math.inf and now >= self.avoid_as_forwarder_until
                and now >= self.failure_backoff.ends_at)

    def record_probe(self, result: ProbeResult, now: float) -> None:
        health, rtt = result.health, result.max_rtt
        if health in ("unready", "silent"):
            rtt = math.inf
        elif result.min_rtt < rtt:
            # The client read the probe's response late, so it knows only a lower and an upper bound for the round-trip
            # time. Reuse the previous estimate, clamped to those bounds.
            previous_estimate = min(self.previous_rtt, self.latest_rtt)
            rtt = min(max(previous_estimate if previous_estimate < math.inf else self.min_rtt, result.min_rtt), rtt)
        self.previous_rtt, self.latest_rtt, self.was_probed = self.latest_rtt if self.was_probed else rtt, rtt, True
        self.min_rtt = min(self.min_rtt, result.max_rtt)
        self.is_lagging, self.is_stale = health == "unready", health == "stale"
        if now >= self.penalty_backoff.ends_at:
            self.read_penalty = 0
        if health == "silent":
            self.unanswered_at, self.answered_at = now, -math.inf
        else:
            self.unanswered_at, self.answered_at, self.is_replica = -math.inf, now, result.is_replica


class HangDetector:
    """Adds up how long cancelled tries have waited at an endpoint since its last answer."""

    _unanswered_seconds, _counted_until = 0.0, -math.inf

    def reset(self, now: float) -> None:
        self._unanswered_seconds, self._counted_until = 0, now

    def is_suspicious(self, hang_threshold: float) -> bool:
        return self._unanswered_seconds >= hang_threshold / 4

    def add_wait(self, started_at: float, hang_threshold: float, now: float) -> bool:
        """Returns whether the endpoint counts as hung. Concurrent tries count once, and one try is never enough."""
        self._unanswered_seconds += min(now - max(started_at, self._counted_until), hang_threshold / 2)
        self._counted_until = now
        if is_hung := self._unanswered_seconds >= hang_threshold:
            self.reset(now)
        return is_hung
