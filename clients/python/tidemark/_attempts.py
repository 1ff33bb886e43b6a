"""Holds the retry logic of one client call: which endpoint to try next, when to try it, and which result to report.

The caller passes in the time and the random generator.
"""

import dataclasses
import math
from collections.abc import Callable
from typing import Literal

from ._router import Router

CallKind = Literal["read", "write", "open"]  # "open" registers a writer, and is always safe to repeat
AttemptOutcome = Literal[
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
CallOutcome = Literal["served", "unknown", "refused", "lacks", "unavailable"]

_OVERLOAD_HEDGE_DELAY_FACTOR = 2.5  # under overload, a slow first try is probably just queued
# After one endpoint refuses access, the call may ask a second endpoint to confirm the refusal. If the second endpoint
# has served this kind of call before, it may just be restarting, so the call waits this many seconds for its answer.
_DENIAL_CONFIRMATION_SECONDS = 5
# A call pauses each time it has had this many temporary errors, so that a long endpoint list does not multiply the load
# on an overloaded cluster.
_ERRORS_BEFORE_PAUSE = 5
# The last retries of a call begin this long before its deadline, in units of the hedge delay (2.8 s by default).
_LAST_ROUND_HEDGE_DELAYS = 1.4


@dataclasses.dataclass(slots=True, eq=False)
class Attempt:
    endpoint_id: int
    started_at: float
    overdue_at: float


class Attempts:
    # These defaults are on the class to keep `__init__` cheap, because most calls never change most of the fields.
    next_attempt_at = -math.inf
    latest_attempt: Attempt | None = None
    _is_over = _is_served = _is_refused = _may_have_effect = _has_reported_failure = False
    _pause_count = _busy_error_count = 0
    _endpoint_to_retry: int | None = None
    # Tries that may later be reported as failures of their endpoints, at most one per endpoint. Each got a temporary
    # error, was denied access, or was cancelled and resent.
    _suspect_attempts: tuple[Attempt, ...] = ()
    _denying_endpoints: frozenset[int] = frozenset()
    _first_denied_at = math.inf
    _unreachable_endpoints: frozenset[int] = frozenset()  # since access was refused
    _compacted_endpoints: frozenset[int] = frozenset()
    _untrusted_endpoints: frozenset[int] = frozenset()

    def __init__(self, router: Router, kind: CallKind, deadline: float, hedge_delay: float, long_poll_seconds: float,
                 random: Callable[[], float], is_urgent: bool = False) -> None:
        """If a try has no answer after `long_poll_seconds` plus `hedge_delay`, another endpoint is normally asked too.

        `is_urgent` is for rare requests that must not wait behind a queue, such as a lock's renewal.
        """
        self._is_urgent = is_urgent
        self._router = router
        self.kind = kind
        self._deadline = deadline
        self._long_poll_seconds = long_poll_seconds
        self._random = random
        self._hedge_delay = self._initial_hedge_delay = hedge_delay
        self.last_round_at = deadline - _LAST_ROUND_HEDGE_DELAYS * hedge_delay
        self.pending: list[Attempt] = []  # oldest first
        self._tried_endpoints: list[int] = []  # in the current pass through the endpoint list

    @property
    def call_outcome(self) -> CallOutcome:
        if self._is_served:
            return "served"
        if self.kind == "write" and (self._may_have_effect or self.pending):
            return "unknown"
        return ("refused" if self._is_refused or self._denying_endpoints
                else "lacks" if self._compacted_endpoints else "unavailable")

    @property
    def has_one_clean_attempt(self) -> bool:
        """Whether exactly one try is in flight and no earlier try counts as a failure of its endpoint.

        If that try succeeds, there is no failure to report to the router, so the client keeps its current endpoint.
        """
        return len(self.pending) == 1 and not self._suspect_attempts and not self._has_reported_failure

    def is_over(self, now: float) -> bool:
        return self._is_over or now >= self._deadline

    def may_find_changes(self, now: float) -> bool:
        """Whether any endpoint may still have the changes that the call asked for.

        An endpoint is ruled out once it answers that those changes were compacted.
        """
        return not self._compacted_endpoints.issuperset(self._router.rank_endpoints(now))

    def choose_endpoint(self, now: float) -> int | None:
        """Returns the endpoint to try next, or None if the call is over or has to wait for its tries in flight.

        Call this once `next_attempt_at` is reached, and then call `start_attempt` or `skip_endpoint`.
        """
        if not self._tried_endpoints:
            return self._router.current_endpoint
        if self._endpoint_to_retry is not None and not self._router.other_cluster_of(self._endpoint_to_retry):
            return self._endpoint_to_retry
        if ((until := self._confirmation_deadline()) < math.inf
                and (self._is_refused or not self._candidate_endpoints(now))):
            self._is_over, self.next_attempt_at = now >= until, until
            return None
        if (self._is_first_hedge() and not self._is_urgent
                and not self._router.try_start_hedge(self.pending[-1].endpoint_id, now)):
            self.next_attempt_at = now + self._hedge_delay / 4
            return None
        candidates = self._candidate_endpoints(now)
        if self.latest_attempt in self.pending:
            self._hedge_delay *= 2 ** (1 / max(len(candidates), 1))
        untried = [endpoint_id for endpoint_id in candidates if endpoint_id not in self._tried_endpoints]
        self._is_over |= bool(self._compacted_endpoints and not untried) or not (candidates or self.pending)
        self.next_attempt_at = math.inf
        if self._is_over or not candidates:
            return None
        if not untried:
            self._tried_endpoints = candidates[:1]
        return (untried or candidates)[0]

    def start_attempt(self, endpoint_id: int, now: float) -> Attempt:
        delay_factor = (_OVERLOAD_HEDGE_DELAY_FACTOR
                        if self._router.is_overloaded(now) and not (self.latest_attempt or self._is_urgent) else 1)
        self.next_attempt_at = now + self._long_poll_seconds + delay_factor * self._hedge_delay
        self._endpoint_to_retry = None
        self.latest_attempt = Attempt(endpoint_id, now, self.next_attempt_at)
        self._tried_endpoints.append(endpoint_id)
        self.pending.append(self.latest_attempt)
        return self.latest_attempt

    def reserve_last_round(self, attempt: Attempt, despite_overload: bool, now: float) -> None:
        """Shortens the timeout of the attempt if needed, to leave time for more tries before the call's deadline.

        Per-try timeouts keep growing, so one long try could otherwise use up the time while another address recovers.
        """
        hedge_delay = self._initial_hedge_delay
        if attempt.overdue_at <= self.last_round_at or self._long_poll_seconds:
            return
        overdue_at = max(self.last_round_at, now + hedge_delay / 2)
        is_allowed = despite_overload or not self._router.is_overloaded(now)
        if is_allowed and overdue_at < min(attempt.overdue_at, self._deadline - hedge_delay / 4):
            attempt.overdue_at = self.next_attempt_at = overdue_at

    def is_last_round(self, now: float) -> bool:
        """Whether the deadline is near enough to justify an extra try. False for a long poll or under overload."""
        return now >= self.last_round_at and not self._long_poll_seconds and not self._router.is_overloaded(now)

    def skip_endpoint(self, endpoint_id: int, until: float) -> None:
        """Skips the endpoint in this pass through the endpoint list, and delays the next try until `until`."""
        self._tried_endpoints.append(endpoint_id)
        self._endpoint_to_retry, self.next_attempt_at = None, until

    def on_attempt_ended(self, attempt: Attempt, outcome: AttemptOutcome, may_have_effect: bool, retry_after: float,
                         now: float) -> list[int]:
        """Records how a try ended. Returns the failed endpoints, so that the caller replaces their connections."""
        if outcome == "served":
            return self._on_served_by(attempt, now)
        self.pending.remove(attempt)
        self._may_have_effect |= may_have_effect
        self._record_failure(attempt, outcome, now)
        if self._is_refused:
            # Before reporting the refusal, wait for the pending tries that began earlier, because a slow endpoint may
            # be about to serve the call. A write waits for all of its pending tries.
            self._is_over = not any(self.kind == "write" or other.started_at < attempt.started_at
                                    for other in self.pending)
            self.next_attempt_at = self._confirmation_deadline()
        elif outcome == "again":
            self._endpoint_to_retry, self.next_attempt_at = attempt.endpoint_id, now
        elif (self._untrusted_endpoints and not self.pending
              and self._untrusted_endpoints.issuperset(self._candidate_endpoints(now))):
            self._is_over = True
        elif attempt is self.latest_attempt or not self.pending:
            self.next_attempt_at = now + self._next_pause_seconds(outcome, retry_after, now)
        return [attempt.endpoint_id] if outcome in ("broken", "untrusted", "busy") else []

    def on_attempt_replaced(self, attempt: Attempt, was_sent: bool) -> None:
        """Records that the caller has closed a try, in order to send another one to the same endpoint."""
        self.pending.remove(attempt)
        self._may_have_effect |= was_sent
        if all(other.endpoint_id != attempt.endpoint_id for other in self._suspect_attempts):
            self._suspect_attempts += (attempt,)

    def abandon_pending(self, was_sent: bool, now: float) -> list[int]:
        """Records that the caller has closed all pending tries. Returns the endpoints whose tries were overdue.

        `was_sent` says whether any of these tries may have been sent.
        """
        self._may_have_effect |= was_sent
        # List the overdue tries newest first, so that the router learns last that the current endpoint has failed. The
        # router then switches endpoints, and already knows which others to avoid.
        overdue, self.pending = [attempt for attempt in reversed(self.pending) if attempt.overdue_at <= now], []
        for attempt in overdue:
            self._report_failure(attempt, "slow", now)
        return [attempt.endpoint_id for attempt in overdue]

    def _confirmation_deadline(self) -> float:
        """Returns when to stop waiting for other endpoints to confirm a refusal of access.

        Returns infinity if the call is a write, no try is pending, or a pending try began before the refusal.
        """
        if self.kind == "write" or not self.pending or self.pending[0].started_at < self._first_denied_at:
            return math.inf
        is_worth_waiting = any(self._router.has_granted_access(attempt.endpoint_id, self.kind)
                               for attempt in self.pending)
        return max(self._first_denied_at + (_DENIAL_CONFIRMATION_SECONDS if is_worth_waiting else 0),
                   *(attempt.overdue_at for attempt in self.pending))

    def _is_first_hedge(self) -> bool:
        """Whether the next try would be the call's first hedged request: a second try beside a slow one.

        Under overload, the router rate-limits first hedges. Later hedges are not limited, so that a call does not fail
        just because two endpoints hang.
        """
        return (len(self.pending) == 1 and not self._has_reported_failure
                and all(attempt.started_at <= self.pending[0].started_at for attempt in self._suspect_attempts))

    def _record_failure(self, attempt: Attempt, outcome: AttemptOutcome, now: float) -> None:
        if outcome in ("broken", "untrusted"):
            self._report_failure(attempt, "broken", now)
            is_worth_waiting = (self._router.has_granted_access(attempt.endpoint_id, self.kind)
                                and now < self._first_denied_at + _DENIAL_CONFIRMATION_SECONDS)
            if self._denying_endpoints and not is_worth_waiting:
                self._unreachable_endpoints |= {attempt.endpoint_id}
        if (outcome in ("busy", "denied", "outside")
                and all(other.endpoint_id != attempt.endpoint_id for other in self._suspect_attempts)):
            self._suspect_attempts += (attempt,)
        if outcome == "untrusted":
            self._untrusted_endpoints |= {attempt.endpoint_id}
        elif outcome == "lacks":
            self._compacted_endpoints |= {attempt.endpoint_id}
        elif outcome == "refused":
            self._is_refused = True
        elif outcome in ("denied", "outside"):
            is_second_denial = bool(self._denying_endpoints) and attempt.endpoint_id not in self._denying_endpoints
            # If an endpoint that has accepted our access token before now denies access, that is normally final. But
            # ask a second endpoint if the keys are "outside" the allowed prefixes. The first may be a replica whose own
            # token covers fewer keys than ours.
            needs_confirmation = (outcome == "outside" and not is_second_denial
                                  and self._router.has_granted_access(attempt.endpoint_id, self.kind))
            self._is_refused |= (self._router.on_access_denied(attempt.endpoint_id, self.kind, is_second_denial, now)
                                 and not needs_confirmation)
            self._denying_endpoints = self._denying_endpoints | {attempt.endpoint_id}
            self._first_denied_at = min(self._first_denied_at, now)

    def _on_served_by(self, winner: Attempt, now: float) -> list[int]:
        self._is_served = self._is_over = True
        self._router.on_access_granted(winner.endpoint_id, self.kind)
        self._router.on_call_served(winner.endpoint_id, now)
        if now > winner.started_at + self._long_poll_seconds + self._initial_hedge_delay and self.kind == "read":
            self._router.record_overload(now)
        if self.has_one_clean_attempt:
            return []
        overtaken = [attempt for attempt in self.pending
                     if attempt.started_at < winner.started_at and attempt.endpoint_id != winner.endpoint_id]
        for attempt in overtaken:
            self._report_failure(attempt, "slow", now)
        # Report the endpoints that returned errors to the router as failed. Skip this if the endpoint that finally
        # served the call had returned an error too, because the problem was then probably cluster-wide.
        if all(attempt.endpoint_id != winner.endpoint_id for attempt in self._suspect_attempts):
            for attempt in self._suspect_attempts:
                self._report_failure(attempt, "error", now)
        if self._has_reported_failure:
            self._router.on_call_rescued(winner.endpoint_id, now)
        return [attempt.endpoint_id for attempt in overtaken]

    def _report_failure(self, attempt: Attempt, failure: Literal["broken", "slow", "error"], now: float) -> None:
        self._has_reported_failure = True
        self._router.on_attempt_failed(attempt.endpoint_id, attempt.started_at, failure, now)

    def _candidate_endpoints(self, now: float) -> list[int]:
        if not self._denying_endpoints or (self.kind == "write" and self._may_have_effect):
            return [endpoint_id for endpoint_id in self._router.rank_endpoints(now)
                    if endpoint_id not in self._denying_endpoints]
        excluded = (self._denying_endpoints | self._unreachable_endpoints
                    | {attempt.endpoint_id for attempt in self.pending})
        return [endpoint_id for endpoint_id in self._router.confirming_endpoints(self.kind, now)
                if endpoint_id not in excluded]

    def _next_pause_seconds(self, outcome: AttemptOutcome, retry_after: float, now: float) -> float:
        """Returns how many seconds to pause before the next try.

        The pause is not shortened to fit the deadline, because a try sent at the last moment would probably time out
        and leave a write's outcome unknown.
        """
        candidates = self._candidate_endpoints(now)
        if all(endpoint_id in self._tried_endpoints for endpoint_id in candidates):
            needs_pause = bool(candidates) and not self._compacted_endpoints
        else:
            self._busy_error_count += outcome == "busy"
            needs_pause = outcome == "busy" and self._busy_error_count % _ERRORS_BEFORE_PAUSE == 0
        if not needs_pause:
            return 0
        self._pause_count += 1
        return max(min(0.01 * 2 ** min(self._pause_count, 6), 0.5) * (0.5 + self._random() / 2), retry_after)
