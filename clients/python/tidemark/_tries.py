"""Runs the HTTP requests (tries) that one call has in flight. `Attempts` decides where and when to send them."""

import dataclasses
import math

from ._attempts import Attempt, AttemptOutcome, Attempts
from ._endpoint_manager import EndpointManager
from ._fallbacks import Address, Dial
from ._http import Endpoint, Response, TransportFailure
from ._steps import SocketWait, Steps, Task, wait_for_any_task
from ._waiting import Semaphore

# If an address has not accepted a connection after this time, a second try goes to the other IP family, if any. The
# first try continues, because its address may just be slow.
_FALLBACK_DELAY_SECONDS = 0.25


@dataclasses.dataclass(slots=True, eq=False)
class Try:
    attempt: Attempt
    endpoint: Endpoint
    permits: Semaphore | None
    knew_of_lazy_replica: bool
    dial: Dial
    is_fallback: bool  # whether this try uses another address of an endpoint whose earlier try is slow
    task: Task[Response | TransportFailure]
    needs_cluster_proof: bool  # whether the reply must show that the endpoint belongs to the client's cluster

    @property
    def failure(self) -> object:
        return self.task.result.error if isinstance(self.task.result, TransportFailure) else "no answer in time"

    def cancel(self) -> bool:
        """Cancels the try. Returns whether the request may have reached the server."""
        self.task.time_out()
        return not isinstance(self.task.result, TransportFailure) or self.task.result.may_have_been_sent


class Tries:
    __slots__ = ("_dial_check_at", "_is_probing", "_is_write", "_manager", "attempts", "pending")

    def __init__(self, manager: EndpointManager, attempts: Attempts, is_write: bool) -> None:
        self._manager, self.attempts, self._is_write = manager, attempts, is_write
        self.pending: list[Try] = []  # oldest first
        self._is_probing = False
        self._dial_check_at = math.nan

    @property
    def _has_one_endpoint(self) -> bool:
        return len(self._manager.endpoints) == 1

    def choose_target(self, now: float) -> tuple[int, Endpoint, bool] | None:
        """Returns (endpoint id, endpoint, whether to use its other IP family) for a try to start now, or None."""
        manager, attempts = self._manager, self.attempts
        if (attempts.next_attempt_at == self._dial_check_at and self.pending
                and now < self.pending[-1].attempt.overdue_at):
            return self._choose_fallback(self.pending[-1], now)
        if self.pending and manager.should_wait_for_lookup(self.pending[-1].endpoint,
                                                           now - self.pending[-1].attempt.started_at):
            attempts.next_attempt_at = now + 0.005
            return None
        if now >= manager.next_poll_at:
            self.stop_probing()
            self._is_probing = manager.try_start_probing()
        if (attempts.next_attempt_at == -math.inf
                and (endpoint := manager.endpoints.get(current_id := manager.router.current_endpoint))):
            return current_id, endpoint, False  # a call's first request goes to the current endpoint, without the lock
        manager.sync_with_dns()
        with manager.locked_router():
            endpoint_id = attempts.choose_endpoint(now)
            if endpoint_id is not None and endpoint_id not in manager.endpoints:
                attempts.skip_endpoint(endpoint_id, now)
            if endpoint_id is None or not (endpoint := manager.endpoints.get(endpoint_id)):
                return None
        self._fall_back_if_overdue(now)
        if any(pending_try.endpoint is endpoint for pending_try in self.pending):
            # This call's earlier request to the endpoint is still unanswered. The cause may be a stuck connection and
            # not the node, so use a new connection.
            manager.reset_connections(endpoint_id, self._is_write)
        return endpoint_id, endpoint, False

    def addresses_in_use(self, now: float) -> list[Address | None]:
        """Returns the addresses of the tries in flight that are not overdue yet."""
        return [pending_try.dial.address for pending_try in self.pending if now < pending_try.attempt.overdue_at]

    def add(self, new_try: Try) -> None:
        # A try at the other IP family shares the previous try's timeout, so that the next endpoint is not delayed.
        if new_try.is_fallback:
            new_try.attempt.overdue_at = self.attempts.next_attempt_at = self.pending[-1].attempt.overdue_at
        self.pending.append(new_try)
        resolver, now = new_try.endpoint.resolver, new_try.attempt.started_at
        self.attempts.reserve_last_round(new_try.attempt,
                                         resolver.fallbacks.has_fallback(new_try.endpoint.address), now)
        if new_try.dial.is_connecting and not resolver.is_ip_literal:
            self._schedule_dial_check(now)

    def _schedule_dial_check(self, now: float) -> None:
        attempt = self.pending[-1].attempt
        # Check the connection after at most half of the try's timeout, to leave time for the other IP family.
        delay = min(_FALLBACK_DELAY_SECONDS, (attempt.overdue_at - attempt.started_at) / 2)
        self.attempts.next_attempt_at = self._dial_check_at = min(now + delay, attempt.overdue_at)

    def _choose_fallback(self, slow_try: Try, now: float) -> tuple[int, Endpoint, bool] | None:
        self.attempts.next_attempt_at, endpoint = slow_try.attempt.overdue_at, slow_try.endpoint
        # Try the other IP family only if this try is still connecting. Exception: near the deadline, a call with
        # several endpoints may never return to this one, so try it anyway.
        if not slow_try.dial.is_connecting and (self._has_one_endpoint or not self.attempts.is_last_round(now)):
            return None
        if not slow_try.dial.address:  # the name is being looked up
            self._schedule_dial_check(now)
            return None
        candidates = endpoint.resolver.fallbacks.addresses_to_try(endpoint.address or endpoint.resolver.addresses[0])
        return ((slow_try.attempt.endpoint_id, endpoint, True)
                if set(candidates) - set(self.addresses_in_use(now)) else None)

    def acquire_permit(self, endpoint_id: int, endpoint: Endpoint, timeout: float,
                       deadline: float) -> Steps[bool | None]:
        """Waits for a free connection. Called when all connections to the endpoint are busy.

        Returns True if a connection became free, False if the deadline passed, and None if the caller should choose an
        endpoint again.
        """
        manager, now = self._manager, self._manager.clock()
        at_endpoint = [pending_try for pending_try in self.pending if pending_try.endpoint is endpoint]
        permit_holders = [index for index, pending_try in enumerate(at_endpoint) if pending_try.permits]
        # The oldest try at this endpoint, plus its tries at the other IP family. They share one connection permit.
        oldest = at_endpoint[:permit_holders[1]] if permit_holders[1:] else at_endpoint
        if oldest and now < (until := self._replaceable_at(oldest, timeout)):
            self.attempts.skip_endpoint(endpoint_id, min(now + timeout / 5, until))
            return None
        # Cancel the oldest try at this endpoint and reuse its connection permit. This skips the queue for permits, so
        # do it only if the call also has tries at other endpoints, which queueing would cancel.
        if permit_holders and len(at_endpoint) < len(self.pending):
            for pending_try in oldest:
                self.attempts.on_attempt_replaced(pending_try.attempt, pending_try.cancel())
                self.pending.remove(pending_try)
            return True
        self.cancel_pending()  # first, because these tries hold connection permits
        self.stop_probing()
        failure_count = endpoint.failure_counts[self._is_write]
        was_current = manager.router.current_endpoint == endpoint_id
        if not (yield from endpoint.connection_permits.acquire(deadline)):
            return False
        # If the endpoint failed while this call was waiting, choose an endpoint again. Otherwise every waiting call
        # would be sent to the failed endpoint and time out.
        has_failed = failure_count != endpoint.failure_counts[self._is_write] and len(manager.endpoints) > 1
        has_switched_away = ((was_current and manager.router.current_endpoint != endpoint_id)
                             or manager.router.other_cluster_of(endpoint_id))
        if (now := manager.clock()) < deadline and not has_failed and not has_switched_away:
            return True
        endpoint.connection_permits.release()
        self.attempts.skip_endpoint(endpoint_id, now)
        return None if now < deadline else False

    def _replaceable_at(self, tries: list[Try], timeout: float) -> float:
        """Returns when these tries may be cancelled and resent. Connecting and replying each get half the timeout."""
        if sent_at := [max(pending_try.attempt.started_at, pending_try.dial.connected_at)
                       for pending_try in tries if not pending_try.dial.is_connecting]:
            return min(sent_at) + timeout / 2
        return min(tries[0].attempt.started_at + timeout / 2, self.attempts.last_round_at)

    def wait_for_any(self, until: float) -> Steps[Try | None]:
        """Waits for a try to finish and returns it, or returns None at time `until`."""
        while True:
            for pending_try in self.pending:
                if not pending_try.task.waiting_for:
                    self.pending.remove(pending_try)
                    if pending_try.permits:
                        pending_try.permits.release()
                    return pending_try
            if (remaining := until - self._manager.clock()) <= 0:
                return None
            if self._is_probing and not self._manager.has_pending_probes:
                self.stop_probing()
            if self._is_probing:
                yield from self._manager.wait_with_probes([pending_try.task for pending_try in self.pending], remaining)
            elif len(self.pending) == 1 and isinstance(step := self.pending[0].task.waiting_for, SocketWait):
                # This is the usual case.
                if not (yield SocketWait(step.sock, step.for_writing, remaining)):
                    return None
                self.pending[0].task.resume(True)
                continue
            else:
                yield wait_for_any_task([pending_try.task for pending_try in self.pending], remaining)
                if not self.pending:
                    return None
            for pending_try in self.pending:
                pending_try.task.poll()

    def stop_probing(self) -> None:
        if self._is_probing:
            self._is_probing = False
            self._manager.stop_probing()

    def on_try_ended(self, ended_try: Try, outcome: AttemptOutcome, may_have_effect: bool, retry_after: float,
                     now: float) -> None:
        manager, attempts = self._manager, self.attempts
        ended_try.endpoint.hang_detectors[attempts.kind != "read"].reset(now)
        if not ended_try.endpoint.address:
            manager.sync_with_dns()
        elif ended_try.endpoint.resolver.last_lookup_at >= ended_try.attempt.started_at:
            # A DNS lookup started while this request was in flight. Make the next call check the lookup's result.
            manager.next_poll_at = min(manager.next_poll_at, now)
        if outcome == "served":
            ended_try.endpoint.resolver.fallbacks.on_call_served()
            # A try that began after the successful one had less time to connect. Do not count it as a failure of its IP
            # family.
            for other in self.pending:
                other.dial.counts_against_family &= other.attempt.started_at < ended_try.attempt.started_at
        elif ended_try.is_fallback and self.addresses_in_use(now) and (
                outcome == "broken" or (outcome == "busy" and self._has_one_endpoint and not retry_after)):
            # Do not count this as a failure of the endpoint, because a try at its other address may still succeed.
            attempts.on_attempt_ended(ended_try.attempt, "again", may_have_effect, 0, now)
            attempts.skip_endpoint(ended_try.attempt.endpoint_id, now)
            self._schedule_dial_check(now)
            return
        elif outcome in ("broken", "untrusted", "busy") and ended_try.dial.counts_against_family:
            manager.record_family_failure(ended_try.endpoint, ended_try.attempt.started_at)
        if outcome == "served" and attempts.has_one_clean_attempt:
            attempts.on_attempt_ended(ended_try.attempt, outcome, False, 0, now)  # the usual case needs no lock
            return
        with manager.locked_router():
            failed_endpoints = attempts.on_attempt_ended(ended_try.attempt, outcome, may_have_effect, retry_after, now)
        for endpoint_id in failed_endpoints:
            manager.reset_connections(endpoint_id, self._is_write)

    def cancel_pending(self) -> None:
        self._fall_back_if_overdue(self._manager.clock())
        was_sent = False
        for pending_try in self.pending:
            was_sent |= pending_try.cancel()
        with self._manager.locked_router():
            failed_endpoints = self.attempts.abandon_pending(was_sent, self._manager.clock())
        for endpoint_id in failed_endpoints:
            self._manager.reset_connections(endpoint_id, self._is_write)
        self._close_pending()

    def on_call_cancelled(self, hang_threshold: float) -> None:
        """Leaves an endpoint that hangs, even if the application cancels each call before its try is overdue."""
        manager, now = self._manager, self._manager.clock()
        for pending_try in reversed(self.pending):
            endpoint_id, started_at = pending_try.attempt.endpoint_id, pending_try.attempt.started_at
            detector = pending_try.endpoint.hang_detectors[self.attempts.kind != "read"]
            with manager.locked_router() as router:
                is_hung = detector.add_wait(started_at, hang_threshold, now)
                if is_hung or detector.is_suspicious(hang_threshold):
                    router.on_hang_suspected(now)
                if is_hung:
                    router.on_hang_detected(endpoint_id, started_at, now)
            if is_hung:
                manager.record_family_failure(pending_try.endpoint, started_at)
                manager.reset_connections(endpoint_id, self._is_write)

    def close(self) -> None:
        if self.pending:
            self._close_pending()
        if self._is_probing:
            self.stop_probing()

    def _fall_back_if_overdue(self, now: float) -> None:
        for pending_try in self.pending:
            if now >= pending_try.attempt.overdue_at and pending_try.dial.counts_against_family:
                self._manager.record_family_failure(pending_try.endpoint, pending_try.attempt.started_at)

    def _close_pending(self) -> None:
        while self.pending:
            pending_try = self.pending.pop()
            pending_try.task.close()
            if pending_try.permits:
                pending_try.permits.release()
