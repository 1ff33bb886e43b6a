"""Holds the retry logic of one client call: which endpoint to try next, when to try it, and which result to report.

The caller passes in the time and the random generator.
"""

import dataclasses
import math
from collections.abc import Callable
from typing import Literal

from ._router import Router

Kind = Literal["read", "write", "open"]  # "open" requests a client id for writes, and is always safe to repeat
Outcome = Literal[
    "served",  # the call's final result: a success, or a definite error such as a missing key or failed condition
    "again",  # retry at the same endpoint, for example with a new connection or a new access token
    "broken",  # the try got no answer
    "untrusted",  # the endpoint's certificate was refused
    "busy",  # a temporary error, so another endpoint or a later try may succeed
    "lacks",  # the endpoint has compacted its history, and no longer has the requested changes
    "denied",  # the endpoint refuses access
    "outside",  # the keys are outside the prefixes allowed by the client's access token, or by a replica's own token
    "refused",  # any other error
]
# The result of the whole call. "unknown" is the only failure after which a write may have taken effect.
Verdict = Literal["served", "unknown", "refused", "lacks", "unavailable"]

_OVERLOAD_STRETCH = 2.5
# After one endpoint refuses access, the call may ask a second endpoint to confirm the refusal. If the second endpoint
# has served this kind of call before, it may just be restarting, so the call waits this many seconds for its answer.
_AWAIT_WITNESS = 5
# A call pauses each time it has had this many temporary errors, so that a long endpoint list does not multiply the load
# on an overloaded cluster.
_ERRORS_BEFORE_PAUSE = 5
# The last retries of a call begin this long before its deadline, in units of the per-try timeout (2.8 s by default).
_LAST_ROUND = 1.4


@dataclasses.dataclass(slots=True, eq=False)
class Attempt:
    at: int
    began: float
    overdue_at: float


class Attempts:
    # These defaults are on the class to keep `__init__` cheap, because most calls never change most of the fields.
    next_at = -math.inf  # when to try the next endpoint
    latest: Attempt | None = None
    _is_over = _is_served = _is_refused = _may_have_effect = _has_failure = False
    _pauses = _errors = 0
    _again: int | None = None
    # Tries that may later be reported as failures of their endpoints, at most one per endpoint. Each got a temporary
    # error, was denied access, or was cancelled and resent.
    _suspects: tuple[Attempt, ...] = ()
    _denying: frozenset[int] = frozenset()  # the endpoints that have refused access
    _denied_at = math.inf
    _unreachable: frozenset[int] = frozenset()  # the endpoints that could not be reached since access was refused
    _lacking: frozenset[int] = frozenset()
    _untrusted: frozenset[int] = frozenset()

    def __init__(self, router: Router, kind: Kind, deadline: float, patience: float, waits: float,
                 random: Callable[[], float], is_urgent: bool = False) -> None:
        """`waits` is how many seconds a node may deliberately delay its answer, as in a long poll.

        If a try has no answer after `waits` plus `patience` seconds, the next endpoint is normally asked as well.
        `is_urgent` is for rare requests that must not wait behind a queue, such as a lock's renewal.
        """
        self._is_urgent = is_urgent
        self._router, self.kind, self._deadline, self._waits, self._random = router, kind, deadline, waits, random
        self._patience = self._first_patience = patience
        self.last_round_at = deadline - _LAST_ROUND * patience
        self.open: list[Attempt] = []  # the tries in flight, oldest first
        self._asked: list[int] = []  # the endpoints asked in the current pass through the endpoint list

    @property
    def verdict(self) -> Verdict:
        if self._is_served:
            return "served"
        if self.kind == "write" and (self._may_have_effect or self.open):
            return "unknown"
        return "refused" if self._is_refused or self._denying else "lacks" if self._lacking else "unavailable"

    @property
    def is_untroubled(self) -> bool:
        """Whether exactly one try is in flight and no earlier try counts as a failure of its endpoint.

        If that try succeeds, there is no failure to report to the router, so the client keeps its current endpoint.
        """
        return len(self.open) == 1 and not self._suspects and not self._has_failure

    def is_over(self, now: float) -> bool:
        return self._is_over or now >= self._deadline

    def may_find_changes(self, now: float) -> bool:
        """Whether any endpoint may still have the changes that the call asked for.

        An endpoint is ruled out once it answers that those changes were compacted.
        """
        return not self._lacking.issuperset(self._router.order(now))

    def choose(self, now: float) -> int | None:
        """Returns the endpoint to try next. Call this once `next_at` is reached, and then call `begin` or `skip`.

        None means that the call is over, or has to wait for its tries in flight.
        """
        if not self._asked:
            return self._router.home
        if self._again is not None and not self._router.foreign(self._again):
            return self._again
        if (until := self._witnesses_until()) < math.inf and (self._is_refused or not self._candidates(now)):
            self._is_over, self.next_at = now >= until, until
            return None
        if self._is_first_hedge() and not self._is_urgent and not self._router.allow_hedge(self.open[-1].at, now):
            self.next_at = now + self._patience / 4
            return None
        candidates = self._candidates(now)
        if self.latest in self.open:
            self._patience *= 2 ** (1 / max(len(candidates), 1))
        unasked = [at for at in candidates if at not in self._asked]
        self._is_over |= bool(self._lacking and not unasked) or not (candidates or self.open)
        self.next_at = math.inf
        if self._is_over or not candidates:
            return None
        if not unasked:
            self._asked = candidates[:1]
        return (unasked or candidates)[0]

    def begin(self, at: int, now: float) -> Attempt:
        stretch = _OVERLOAD_STRETCH if self._router.is_overloaded(now) and not (self.latest or self._is_urgent) else 1
        self.next_at, self._again = now + self._waits + stretch * self._patience, None
        self.latest = Attempt(at, now, self.next_at)
        self._asked.append(at)
        self.open.append(self.latest)
        return self.latest

    def keep_last_round(self, one: Attempt, despite_overload: bool, now: float) -> None:
        """Shortens the timeout of the try `one` if needed, to leave time for more tries before the call's deadline.

        Per-try timeouts keep growing, so one long try could otherwise use up the time while another address recovers.
        """
        patience = self._first_patience
        if one.overdue_at <= self.last_round_at or self._waits:
            return
        at = max(self.last_round_at, now + patience / 2)
        is_allowed = despite_overload or not self._router.is_overloaded(now)
        if is_allowed and at < min(one.overdue_at, self._deadline - patience / 4):
            one.overdue_at = self.next_at = at

    def is_last_round(self, now: float) -> bool:
        """Whether the deadline is near enough to justify an extra try. False for a long poll or under overload."""
        return now >= self.last_round_at and not self._waits and not self._router.is_overloaded(now)

    def skip(self, at: int, until: float) -> None:
        """Skips endpoint `at` in this pass through the endpoint list, and delays the next try until `until`."""
        self._asked.append(at)
        self._again, self.next_at = None, until

    def ended(self, one: Attempt, outcome: Outcome, may_have_effect: bool, retry_after: float,
              now: float) -> list[int]:
        """Records how a try ended. Returns the failed endpoints, so that the caller replaces their connections."""
        if outcome == "served":
            return self._served_by(one, now)
        self.open.remove(one)
        self._may_have_effect |= may_have_effect
        self._note(one, outcome, now)
        if self._is_refused:
            # Before reporting the refusal, wait for the open tries that began earlier, because a slow endpoint may be
            # about to serve the call. A write waits for all of its open tries.
            self._is_over = not any(self.kind == "write" or other.began < one.began for other in self.open)
            self.next_at = self._witnesses_until()
        elif outcome == "again":
            self._again, self.next_at = one.at, now
        elif self._untrusted and not self.open and self._untrusted.issuperset(self._candidates(now)):
            self._is_over = True
        elif one is self.latest or not self.open:
            self.next_at = now + self._pause(outcome, retry_after, now)
        return [one.at] if outcome in ("broken", "untrusted", "busy") else []

    def replaced(self, one: Attempt, was_sent: bool) -> None:
        """Records that the caller has closed a try, in order to send another one to the same endpoint."""
        self.open.remove(one)
        self._may_have_effect |= was_sent
        if all(other.at != one.at for other in self._suspects):
            self._suspects += (one,)

    def abandon(self, was_sent: bool, now: float) -> list[int]:
        """Records that the caller has closed all open tries. Returns the endpoints whose tries were overdue.

        `was_sent` says whether any of these tries may have been sent.
        """
        self._may_have_effect |= was_sent
        # List the overdue tries newest first, so that the router learns last that the current endpoint has failed. The
        # router then switches endpoints, and already knows which others to avoid.
        overdue, self.open = [one for one in reversed(self.open) if one.overdue_at <= now], []
        for one in overdue:
            self._blame(one, "slow", now)
        return [one.at for one in overdue]

    def _witnesses_until(self) -> float:
        """Returns when to stop waiting for other endpoints to confirm a refusal of access.

        Returns infinity in three cases: the call is a write, no try is open, or an open try began before the refusal.
        """
        if self.kind == "write" or not self.open or self.open[0].began < self._denied_at:
            return math.inf
        is_awaited = any(self._router.has_accepted(one.at, self.kind) for one in self.open)
        return max(self._denied_at + (_AWAIT_WITNESS if is_awaited else 0), *(one.overdue_at for one in self.open))

    def _is_first_hedge(self) -> bool:
        """Whether the next try would be the call's first hedged request: a second try beside a slow one.

        Under overload, the router rate-limits first hedges. Later hedges are not limited, so that a call does not fail
        just because two endpoints hang.
        """
        return (len(self.open) == 1 and not self._has_failure
                and all(one.began <= self.open[0].began for one in self._suspects))

    def _note(self, one: Attempt, outcome: Outcome, now: float) -> None:
        if outcome in ("broken", "untrusted"):
            self._blame(one, "broken", now)
            is_awaited = self._router.has_accepted(one.at, self.kind) and now < self._denied_at + _AWAIT_WITNESS
            if self._denying and not is_awaited:
                self._unreachable |= {one.at}
        if outcome in ("busy", "denied", "outside") and all(other.at != one.at for other in self._suspects):
            self._suspects += (one,)
        if outcome == "untrusted":
            self._untrusted |= {one.at}
        elif outcome == "lacks":
            self._lacking |= {one.at}
        elif outcome == "refused":
            self._is_refused = True
        elif outcome in ("denied", "outside"):
            is_second = bool(self._denying) and one.at not in self._denying
            # If an endpoint that has accepted our access token before now denies access, that is normally final. But
            # ask a second endpoint if the keys are "outside" the allowed prefixes. The first may be a replica whose own
            # token covers fewer keys than ours.
            needs_witness = outcome == "outside" and not is_second and self._router.has_accepted(one.at, self.kind)
            self._is_refused |= self._router.denied(one.at, self.kind, is_second, now) and not needs_witness
            self._denying, self._denied_at = self._denying | {one.at}, min(self._denied_at, now)

    def _served_by(self, winner: Attempt, now: float) -> list[int]:
        self._is_served = self._is_over = True
        self._router.accepted(winner.at, self.kind)
        self._router.note_reply(winner.at, now)
        if now > winner.began + self._waits + self._first_patience and self.kind == "read":
            self._router.found_queue(now)
        if self.is_untroubled:
            return []
        overtaken = [one for one in self.open if one.began < winner.began and one.at != winner.at]
        for one in overtaken:
            self._blame(one, "slow", now)
        # Report the endpoints that returned errors to the router as failed. Skip this if the endpoint that finally
        # served the call had returned an error too, because the problem was then probably cluster-wide.
        if all(one.at != winner.at for one in self._suspects):
            for one in self._suspects:
                self._blame(one, "error", now)
        if self._has_failure:
            self._router.rescued(winner.at, now)
        return [one.at for one in overtaken]

    def _blame(self, one: Attempt, how: Literal["broken", "slow", "error"], now: float) -> None:
        self._has_failure = True
        self._router.failed(one.at, one.began, how, now)

    def _candidates(self, now: float) -> list[int]:
        if not self._denying or (self.kind == "write" and self._may_have_effect):
            return [at for at in self._router.order(now) if at not in self._denying]
        unwanted = self._denying | self._unreachable | {one.at for one in self.open}
        return [at for at in self._router.witnesses(self.kind, now) if at not in unwanted]

    def _pause(self, outcome: Outcome, retry_after: float, now: float) -> float:
        """Returns how many seconds to pause before the next try.

        The pause is not shortened to fit the deadline, because a try sent at the last moment would probably time out
        and leave a write's outcome unknown.
        """
        candidates = self._candidates(now)
        if all(at in self._asked for at in candidates):
            needs_pause = bool(candidates) and not self._lacking
        else:
            self._errors += outcome == "busy"
            needs_pause = outcome == "busy" and self._errors % _ERRORS_BEFORE_PAUSE == 0
        if not needs_pause:
            return 0
        self._pauses += 1
        return max(min(0.01 * 2 ** min(self._pauses, 6), 0.5) * (0.5 + self._random() / 2), retry_after)
