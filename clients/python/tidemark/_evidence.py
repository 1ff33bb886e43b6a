"""What a client knows about one endpoint. A host name has one endpoint for each address in its preferred IP family."""

import dataclasses
import math
from typing import Literal, NamedTuple

MARGIN = 0.015  # endpoints whose round trips differ by at most this many seconds count as equally near
STALE_HANDICAP = 60  # seconds added to a stale endpoint's round trip, so that any endpoint with fresh data is preferred
_MAX_BACKOFF, _FORGIVE_AFTER = 32, 60

# A probe reports "stale" if the endpoint is ready, but is serving outdated data because of stale-if-error.
Health = Literal["ready", "stale", "unready", "silent"]


class Answer(NamedTuple):
    """The result of a probe. The probe's round trip took at least `least` and at most `most` seconds."""

    health: Health
    least: float = math.inf
    most: float = math.inf
    cluster: str | None = None
    has_leader: bool = False
    is_replica: bool = False
    is_closed: bool = False  # the endpoint has closed the connection


@dataclasses.dataclass(slots=True)
class Backoff:
    least: float
    until: float = -math.inf
    seconds: float = 0

    def begin(self, now: float) -> None:
        is_repeated = now < self.until + _FORGIVE_AFTER
        self.seconds = min(2 * self.seconds, _MAX_BACKOFF) if is_repeated else self.least
        self.until = now + self.seconds


@dataclasses.dataclass(slots=True, eq=False)
class Evidence:
    at: int
    rank: int  # the position of the endpoint's host in the configured list
    lot: float  # a fixed random tie-breaker, so that different clients probe different endpoints
    # The round-trip times of the last two probes. Infinity means that the endpoint was unreachable or not ready, that a
    # request to the endpoint has failed, or (in "nearest" routing mode) that the endpoint has not been probed yet.
    older: float
    newer: float
    is_probed: bool = False
    unloaded: float = math.inf  # the shortest round-trip time of any probe so far
    lags: bool = False  # the last probe reported "unready", and no request has failed since
    is_stale: bool = False
    is_replica: bool = False
    answered_at: float = -math.inf
    served_at: float = -math.inf
    checked_at: float = -math.inf  # when a call last asked which cluster the endpoint belongs to
    silent_at: float = -math.inf  # when a probe or try last went unanswered; reset when a probe is answered
    forwards_until: float = -math.inf
    failing: Backoff = dataclasses.field(default_factory=lambda: Backoff(2))
    # Seconds added to the endpoint's probe times after its reads were delayed or stale, which a probe may not reveal.
    # Cleared by an undelayed read, or by a probe after the `handicapped` backoff ends.
    handicap_seconds: float = 0
    handicapped: Backoff = dataclasses.field(default_factory=lambda: Backoff(16))
    # The kinds of call (such as "read" or "write") for which this endpoint has accepted the access token.
    accepted: set[str] = dataclasses.field(default_factory=set)
    denied_at: float = -math.inf

    @property
    def is_ready(self) -> bool:
        return self.newer < math.inf

    @property
    def handicap(self) -> float:
        return STALE_HANDICAP if self.is_stale else self.handicap_seconds

    @property
    def best(self) -> float:
        return min(self.older, self.newer) + self.handicap

    @property
    def worst(self) -> float:
        return max(self.older, self.newer) + self.handicap

    def is_usable(self, now: float) -> bool:
        return self.newer < math.inf and now >= self.forwards_until and now >= self.failing.until

    def probed(self, answer: Answer, now: float) -> None:
        health, time = answer.health, answer.most
        if health in ("unready", "silent"):
            time = math.inf
        elif answer.least < time:
            # The client read the probe's response late, so it knows only a lower and an upper bound for the round-trip
            # time. Reuse the previous estimate, clamped to those bounds.
            known = min(self.older, self.newer)
            time = min(max(known if known < math.inf else self.unloaded, answer.least), time)
        self.older, self.newer, self.is_probed = self.newer if self.is_probed else time, time, True
        self.unloaded = min(self.unloaded, answer.most)
        self.lags, self.is_stale = health == "unready", health == "stale"
        if now >= self.handicapped.until:
            self.handicap_seconds = 0
        if health == "silent":
            self.silent_at, self.answered_at = now, -math.inf
        else:
            self.silent_at, self.answered_at, self.is_replica = -math.inf, now, answer.is_replica


class Silence:
    """Adds up how long cancelled tries have waited at an endpoint since its last answer."""

    _seconds, _counted_until = 0.0, -math.inf

    def end(self, now: float) -> None:
        self._seconds, self._counted_until = 0, now

    def is_suspicious(self, patience: float) -> bool:
        return self._seconds >= patience / 4

    def add(self, began: float, patience: float, now: float) -> bool:
        """Returns whether the endpoint counts as hung. Concurrent tries count once, and one try is never enough."""
        self._seconds += min(now - max(began, self._counted_until), patience / 2)
        self._counted_until = now
        if is_hung := self._seconds >= patience:
            self.end(now)
        return is_hung
