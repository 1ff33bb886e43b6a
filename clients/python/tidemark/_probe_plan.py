"""Decides which endpoints to probe, so that the cost of probing is bounded however many endpoints there are.

An endpoint is "watched" while the client keeps a probe connection to it open. Watched endpoints are probed in every
round. Occasionally the client also probes ("visits") an unwatched endpoint. If too many endpoints are watched after
a visit, the client stops watching the least useful endpoint.

The first round is an exception, and probes all candidates. If there are at most _MAX_WATCHED, so does every round.
"""

import math
from collections.abc import Callable

from ._evidence import MARGIN, Answer, Backoff, Evidence

_MAX_WATCHED = 5
_CONNECT_EVERY = 11
_RENEW_AFTER = 4


class ProbePlan:
    def __init__(self, is_nearest: bool) -> None:
        self.watched: set[Evidence] = set()
        self._is_nearest = is_nearest
        self._connect_at = -math.inf
        self._visits = 0
        self._probed_at: dict[Evidence, float] = {}
        self._renewals: dict[Evidence, Backoff] = {}  # backoffs for reconnecting to endpoints that are not ready

    def remove(self, one: Evidence) -> None:
        self.watched.discard(one)
        self._probed_at.pop(one, None)
        self._renewals.pop(one, None)

    def is_steady(self, one: Evidence) -> bool:
        """Whether the endpoint has an open probe connection, and no reconnect is planned."""
        return one in self.watched and one not in self._renewals

    def round(self, candidates: list[Evidence], home: Evidence, now: float) -> list[Evidence]:
        """Returns the candidates to probe in this round."""
        if len(candidates) <= _MAX_WATCHED:
            return candidates
        due = {one for one in candidates
               if one is home or one in self.watched or not (one.is_probed or one in self._probed_at)}
        is_connecting = not due <= self.watched
        visits = int(not is_connecting and now >= self._connect_at)
        if not home.is_ready:
            visits = max(visits, _MAX_WATCHED - len(due))
        for _ in range(min(visits, len(candidates) - len(due))):
            due.add(self._visit([one for one in candidates if one not in due], home))
        if is_connecting or visits:
            self._connect_at = now + _CONNECT_EVERY
        self._probed_at.update(dict.fromkeys(due, now))
        return [one for one in candidates if one in due]

    def probed(self, one: Evidence, answer: Answer, home: Evidence, is_usable: Callable[[Evidence], bool],
               now: float) -> list[Evidence]:
        """Records a probe's result. Returns the endpoints whose probe connections the caller should close."""
        if answer.health == "silent" or answer.is_closed:
            self.watched.discard(one)
        else:
            self.watched.add(one)
        closed = {one} if self._is_renewal_due(one, answer, now) else set()
        if not self._is_nearest:
            closed |= {other for other in self.watched if other.rank >= home.rank}
        if not closed and len(self.watched) > _MAX_WATCHED:
            closed = {self._least_useful(home, is_usable)}
        self.watched -= closed
        return sorted(closed, key=lambda other: other.at)

    def _is_renewal_due(self, one: Evidence, answer: Answer, now: float) -> bool:
        """Whether to reconnect to an endpoint that keeps answering but is not ready.

        If the endpoint is a load balancer, a new connection may reach a healthy node. Reconnects back off, because a
        handshake costs a node far more than a probe.
        """
        if answer.health == "ready":
            self._renewals.pop(one, None)
        renewal = self._renewals.get(one)
        if answer.health in ("ready", "silent") or (renewal and now < renewal.until):
            return False
        self._renewals.setdefault(one, Backoff(_RENEW_AFTER)).begin(now)
        return renewal is not None

    def _visit(self, others: list[Evidence], home: Evidence) -> Evidence:
        """Picks an endpoint to probe from `others`, the endpoints that have no open probe connection.

        Every second pick prefers endpoints that may be faster than the current one (in "nearest" mode) or are listed
        first.
        """
        self._visits += 1
        if self._visits % 2 and self._is_nearest:
            limit = home.best - MARGIN
            others = [one for one in others if one.unloaded < limit] or others
        elif self._visits % 2:
            first = min(one.rank for one in others)
            others = [one for one in others if one.rank == first]
        return min(others, key=lambda one: (self._probed_at.get(one, -math.inf), one.lot, one.at))

    def _least_useful(self, home: Evidence, is_usable: Callable[[Evidence], bool]) -> Evidence:
        others = self.watched - {home}
        if not self._is_nearest:
            return max(others, key=lambda one: (one.rank, one.at))
        if unusable := [one for one in others if not is_usable(one)]:
            return max(unusable, key=lambda one: (one.unloaded, one.lot, one.at))
        near = min(one.best for one in others) + MARGIN
        return max(others, key=lambda one: (max(one.best, near), one.lot, one.at))
