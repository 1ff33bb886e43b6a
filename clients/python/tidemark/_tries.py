"""Runs the HTTP requests (tries) that one call has in flight. `Attempts` decides where and when to send them."""

import dataclasses
import math

from ._attempts import Attempt, Attempts, Outcome
from ._fallbacks import Address, Dial
from ._http import Broken, Endpoint, Response
from ._routing import Routing
from ._steps import Ready, Steps, Task, any_of
from ._waiting import Semaphore

# If an address has not accepted a connection after this time, a second try goes to the other IP family, if any. The
# first try continues, because its address may just be slow.
_DIAL_SECONDS = 0.25


@dataclasses.dataclass(slots=True, eq=False)
class Try:
    attempt: Attempt
    endpoint: Endpoint
    permits: Semaphore | None
    was_lazy: bool
    dial: Dial
    is_fallback: bool  # whether this try uses another address of an endpoint whose earlier try is slow
    task: Task[Response | Broken]
    is_unchecked: bool  # whether the reply must show that the endpoint belongs to the client's cluster

    @property
    def failure(self) -> object:
        return self.task.result.error if isinstance(self.task.result, Broken) else "no answer in time"

    def cancel(self) -> bool:
        """Cancels the try. Returns whether the request may have reached the server."""
        self.task.expire()
        return not isinstance(self.task.result, Broken) or self.task.result.sent


class Tries:
    __slots__ = ("_dial_check_at", "_is_watching", "_routing", "_writes", "attempts", "open")

    def __init__(self, routing: Routing, attempts: Attempts, writes: bool) -> None:
        self._routing, self.attempts, self._writes = routing, attempts, writes
        self.open: list[Try] = []  # the tries in flight, oldest first
        self._is_watching = False
        self._dial_check_at = math.nan

    @property
    def _has_one_endpoint(self) -> bool:
        return len(self._routing.endpoints) == 1

    def choose(self, now: float) -> tuple[int, Endpoint, bool] | None:
        """Returns (endpoint id, endpoint, whether to use its other IP family) for a try to start now, or None."""
        routing, attempts = self._routing, self.attempts
        if attempts.next_at == self._dial_check_at and self.open and now < self.open[-1].attempt.overdue_at:
            return self._check_dial(self.open[-1], now)
        if self.open and routing.awaits_lookup(self.open[-1].endpoint, now - self.open[-1].attempt.began):
            attempts.next_at = now + 0.005
            return None
        if now >= routing.look_at:
            self.stop_watching()
            self._is_watching = routing.watch()
        if attempts.next_at == -math.inf and (endpoint := routing.endpoints.get(home := routing.router.home)):
            return home, endpoint, False  # a call's first request goes to the current endpoint, without the lock
        routing.follow_names()
        with routing.changing():
            at = attempts.choose(now)
            if at is not None and at not in routing.endpoints:
                attempts.skip(at, now)
            if at is None or not (endpoint := routing.endpoints.get(at)):
                return None
        self._fall_back_if_overdue(now)
        if any(one.endpoint is endpoint for one in self.open):
            # This call's earlier request to the endpoint is still unanswered. The cause may be a stuck connection and
            # not the node, so use a new connection.
            routing.renew(at, self._writes)
        return at, endpoint, False

    def taken_addresses(self, now: float) -> list[Address | None]:
        """Returns the addresses of the tries in flight that are not overdue yet."""
        return [one.dial.address for one in self.open if now < one.attempt.overdue_at]

    def add(self, one: Try) -> None:
        # A try at the other IP family shares the previous try's timeout, so that the next endpoint is not delayed.
        if one.is_fallback:
            one.attempt.overdue_at = self.attempts.next_at = self.open[-1].attempt.overdue_at
        self.open.append(one)
        resolver, now = one.endpoint.resolver, one.attempt.began
        self.attempts.keep_last_round(one.attempt, resolver.fallbacks.has_fallback(one.endpoint.address), now)
        if one.dial.is_connecting and not resolver.is_literal:
            self._check_dial_soon(now)

    def _check_dial_soon(self, now: float) -> None:
        slow = self.open[-1].attempt
        # Check the connection after at most half of the try's timeout, to leave time for the other IP family.
        pause = min(_DIAL_SECONDS, (slow.overdue_at - slow.began) / 2)
        self.attempts.next_at = self._dial_check_at = min(now + pause, slow.overdue_at)

    def _check_dial(self, slow: Try, now: float) -> tuple[int, Endpoint, bool] | None:
        self.attempts.next_at, endpoint = slow.attempt.overdue_at, slow.endpoint
        # Try the other IP family only if this try is still connecting. Exception: near the deadline, a call with
        # several endpoints may never return to this one, so try it anyway.
        if not slow.dial.is_connecting and (self._has_one_endpoint or not self.attempts.is_last_round(now)):
            return None
        if not slow.dial.address:  # the name is being looked up
            self._check_dial_soon(now)
            return None
        candidates = endpoint.resolver.fallbacks.candidates(endpoint.address or endpoint.resolver.addresses[0])
        return (slow.attempt.at, endpoint, True) if set(candidates) - set(self.taken_addresses(now)) else None

    def admit(self, at: int, endpoint: Endpoint, timeout: float, deadline: float) -> Steps[bool | None]:
        """Waits for a free connection. Called when all connections to the endpoint are busy.

        Returns True if a connection became free, False if the deadline passed, and None if the caller should choose an
        endpoint again.
        """
        routing, now = self._routing, self._routing.clock()
        own = [one for one in self.open if one.endpoint is endpoint]
        holders = [place for place, one in enumerate(own) if one.permits]
        # The oldest try at this endpoint, plus its tries at the other IP family. They share one connection permit.
        oldest = own[:holders[1]] if holders[1:] else own
        if oldest and now < (until := self._replaceable_at(oldest, timeout)):
            self.attempts.skip(at, min(now + timeout / 5, until))
            return None
        # Cancel the oldest try at this endpoint and reuse its connection permit. This skips the queue for permits, so
        # do it only if the call also has tries at other endpoints, which queueing would cancel.
        if holders and len(own) < len(self.open):
            for one in oldest:
                self.attempts.replaced(one.attempt, one.cancel())
                self.open.remove(one)
            return True
        self.give_up()  # cancel the call's open tries first, because they hold connection permits
        self.stop_watching()
        failures, was_home = endpoint.failures[self._writes], routing.router.home == at
        if not (yield from endpoint.permits.acquire(deadline)):
            return False
        # If the endpoint failed while this call was waiting, choose an endpoint again. Otherwise every waiting call
        # would be sent to the failed endpoint and time out.
        has_failed = failures != endpoint.failures[self._writes] and len(routing.endpoints) > 1
        is_left = (was_home and routing.router.home != at) or routing.router.foreign(at)
        if (now := routing.clock()) < deadline and not has_failed and not is_left:
            return True
        endpoint.permits.release()
        self.attempts.skip(at, now)
        return None if now < deadline else False

    def _replaceable_at(self, tries: list[Try], timeout: float) -> float:
        """Returns when these tries may be cancelled and resent. Connecting and replying each get half the timeout."""
        if sent_at := [max(one.attempt.began, one.dial.connected_at) for one in tries if not one.dial.is_connecting]:
            return min(sent_at) + timeout / 2
        return min(tries[0].attempt.began + timeout / 2, self.attempts.last_round_at)

    def wait(self, until: float) -> Steps[Try | None]:
        """Waits for a try to finish and returns it, or returns None at time `until`."""
        while True:
            for one in self.open:
                if not one.task.step:
                    self.open.remove(one)
                    if one.permits:
                        one.permits.release()
                    return one
            if (left := until - self._routing.clock()) <= 0:
                return None
            if self._is_watching and not self._routing.has_probes:
                self.stop_watching()
            if self._is_watching:
                yield from self._routing.wait([one.task for one in self.open], left)
            elif len(self.open) == 1 and isinstance(step := self.open[0].task.step, Ready):  # the usual case
                if not (yield Ready(step.sock, step.to_write, left)):
                    return None
                self.open[0].task.advance(True)
                continue
            else:
                yield any_of([one.task for one in self.open], left)
                if not self.open:
                    return None
            for one in self.open:
                one.task.poll()

    def stop_watching(self) -> None:
        if self._is_watching:
            self._is_watching = False
            self._routing.unwatch()

    def ended(self, one: Try, outcome: Outcome, may_have_effect: bool, retry_after: float, now: float) -> None:
        routing, attempts = self._routing, self.attempts
        one.endpoint.silences[attempts.kind != "read"].end(now)
        if not one.endpoint.address:
            routing.follow_names()
        elif one.endpoint.resolver.asked_at >= one.attempt.began:
            # A DNS lookup started while this request was in flight. Make the next call check the lookup's result.
            routing.look_at = min(routing.look_at, now)
        if outcome == "served":
            one.endpoint.resolver.fallbacks.served()
            # A try that began after the successful one had less time to connect. Do not count it as a failure of its IP
            # family.
            for other in self.open:
                other.dial.counts &= other.attempt.began < one.attempt.began
        elif one.is_fallback and self.taken_addresses(now) and (
                outcome == "broken" or (outcome == "busy" and self._has_one_endpoint and not retry_after)):
            # Do not count this as a failure of the endpoint, because a try at its other address may still succeed.
            attempts.ended(one.attempt, "again", may_have_effect, 0, now)
            attempts.skip(one.attempt.at, now)
            self._check_dial_soon(now)
            return
        elif outcome in ("broken", "untrusted", "busy") and one.dial.counts:
            routing.fall_back(one.endpoint, one.attempt.began)
        if outcome == "served" and attempts.is_untroubled:
            attempts.ended(one.attempt, outcome, False, 0, now)  # the usual case needs no lock
            return
        with routing.changing():
            failed = attempts.ended(one.attempt, outcome, may_have_effect, retry_after, now)
        for at in failed:
            routing.renew(at, self._writes)

    def give_up(self) -> None:
        """Cancels all tries that are still in flight."""
        self._fall_back_if_overdue(self._routing.clock())
        was_sent = False
        for one in self.open:
            was_sent |= one.cancel()
        with self._routing.changing():
            failed = self.attempts.abandon(was_sent, self._routing.clock())
        for at in failed:
            self._routing.renew(at, self._writes)
        self._drop()

    def note_cancellation(self, patience: float) -> None:
        """Leaves an endpoint that hangs, even if the application cancels each call before its try is overdue."""
        routing, now = self._routing, self._routing.clock()
        for one in reversed(self.open):
            at, began = one.attempt.at, one.attempt.began
            silence = one.endpoint.silences[self.attempts.kind != "read"]
            with routing.changing() as router:
                is_hung = silence.add(began, patience, now)
                if is_hung or silence.is_suspicious(patience):
                    router.suspect(now)
                if is_hung:
                    router.hung(at, began, now)
            if is_hung:
                routing.fall_back(one.endpoint, began)
                routing.renew(at, self._writes)

    def close(self) -> None:
        if self.open:
            self._drop()
        if self._is_watching:
            self.stop_watching()

    def _fall_back_if_overdue(self, now: float) -> None:
        for one in self.open:
            if now >= one.attempt.overdue_at and one.dial.counts:
                self._routing.fall_back(one.endpoint, one.attempt.began)

    def _drop(self) -> None:
        while self.open:
            one = self.open.pop()
            one.task.close()
            if one.permits:
                one.permits.release()
