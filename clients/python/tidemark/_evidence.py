"""What a client knows about one endpoint: a single address of an entry in the client's list."""

import dataclasses
import math
from typing import Literal, NamedTuple

MARGIN = 0.015  # endpoints whose round trips differ by no more are equally near
STALE_HANDICAP = 60  # any endpoint with fresh data is better
_MAX_BACKOFF, _FORGIVE_AFTER = 32, 60

Health = Literal["ready", "stale", "unready", "silent"]  # "stale" if only stale-if-error keeps the endpoint ready


class Answer(NamedTuple):
    """The result of a probe, which took between `least` and `most` seconds."""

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
    rank: int  # the index of the endpoint's list entry
    lot: float  # random, drawn once, so that clients watch different endpoints
    older: float  # the times of the last two probes; infinite unless the endpoint was ready
    newer: float
    is_probed: bool = False
    unloaded: float = math.inf  # the shortest time of any answer to a probe
    lags: bool = False  # the last probe was answered, but not with "ready"
    is_stale: bool = False
    is_replica: bool = False
    answered_at: float = -math.inf
    silent_at: float = -math.inf  # when a probe or a try last got no answer, unless a probe has been answered since
    forwards_until: float = -math.inf
    failing: Backoff = dataclasses.field(default_factory=lambda: Backoff(2))
    # A delay that reads have shown and probes miss. The delay is added to the times of probes while `handicapped`
    # lasts.
    handicap_seconds: float = 0
    handicapped: Backoff = dataclasses.field(default_factory=lambda: Backoff(16))
    accepted: set[str] = dataclasses.field(default_factory=set)  # the kinds of call that the access token may make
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
            # What was known before still holds unless the bounds contradict it.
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
