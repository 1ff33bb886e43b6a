"""Runs one client call: attaches its session token and write id, and retries it across the endpoints."""

import concurrent.futures
import contextlib
import copy
import dataclasses
import datetime
import math
import random
import re
import ssl
import sys
import threading
import time
from collections.abc import Iterable
from typing import Any, Literal

from ._access import Access
from ._attempts import Attempts, Kind, Outcome, Verdict
from ._environment import LOCAL, ROUTES
from ._errors import (
    Compacted,
    Error,
    HistoryLost,
    MayHaveHappened,
    NoEffect,
    Unavailable,
    cause_in,
    refusal,
)
from ._fallbacks import Dial
from ._http import Broken, Endpoint
from ._messages import MISSING, Reply, Request, parse_response
from ._routing import FOREIGN, Route, Routing
from ._session import Session, Token
from ._steps import Pause, PerProcess, Steps, Task, Wait, may_start_threads, run
from ._tries import Tries, Try
from ._trust import Trust
from ._waiting import Semaphore
from ._writer import Writer

Duration = float | datetime.timedelta  # a number is in seconds
MaxAge = Duration | Literal["any"] | None
# These error codes come from applying a write, so they are its final result. Other codes describe only one attempt.
_OUTCOMES = (14, 20, 22)
_BUSY = (11, 13)
_DENYING = (401, 403, 421)  # HTTP statuses with which an endpoint rejects the access token or the host name
# Error reasons that require a new client id: the cluster has forgotten the id, or another process uses it too (for
# example, both were resumed from one memory snapshot).
_UNUSABLE_ID = ("outcome_forgotten", "seq_reused")
# The cluster stores each write's result for deduplication, and a result may contain deleted values. The client asks it
# to drop them after this delay, unless a later write has already done so.
_FORGET_AFTER_SECONDS = 0.1
_FORGET_SECONDS = 2
_MAX_TIMEOUT_MS = 2 ** 30  # twelve days; `poll` refuses much longer waits
# A linearizable read of the empty key, which any access token may read regardless of its allowed prefixes.
_PROBE = Request("GET", "?max_staleness_ms=0", key="")


class _UnusableId(NoEffect):
    """The node rejected the write's client id, and no try of the write can still take effect."""


class _Findings:
    """Collects the errors from a request's failed tries."""

    why = "the time was over"
    problem: dict[str, Any] | None = None
    outcome: Error | None = None  # a definite error that is the call's final result, such as a failed condition
    # An error that rejected one try. Another try of the same call may still have taken effect.
    refusal: Error | None = None
    denial: Error | None = None  # an error that denied access, such as HTTP 401 or 403
    compacted: Compacted | None = None
    has_met_stranger = False  # whether an unchecked try may have reached another cluster
    # The latest error text per (endpoint, reason). All are kept, because the last try may only have timed out.
    _answers: dict[tuple[str, str], str] | None = None

    def answered(self, endpoint: Endpoint, detail: str, problem: dict[str, Any] | None) -> None:
        """Records an error response. `problem` is the node's JSON error, or None if no node sent the response."""
        self.why, self.problem = f"{endpoint.name}: {detail}", problem
        self._answers = (self._answers or {}) | {(endpoint.name, str(problem and problem.get("reason"))): detail}

    def _causes(self, last: str) -> str:
        earlier = {detail: name for (name, _), detail in (self._answers or {}).items() if not last.endswith(detail)}
        return f"last, {last}" + "".join(f"; earlier, {name}: {detail}" for detail, name in earlier.items())

    def refuse(self, error: Error, is_denial: bool = False) -> Outcome:
        if is_denial:
            self.denial = self.denial or error
            return "denied"
        self.refusal = self.refusal or error
        return "refused"

    def error(self, verdict: Verdict) -> Error:
        refused = self.refusal or self.denial
        if verdict == "served" and self.outcome:
            return self.outcome
        if verdict == "refused" and refused:
            return refused
        if verdict == "lacks" and self.compacted:
            return self.compacted
        if verdict == "unavailable":
            return Unavailable(f"no node served the request; {self._causes(self.why)}", self.problem)
        why, problem = (str(refused), refused.problem) if refused else (self.why, self.problem)
        return MayHaveHappened(f"the write may have taken effect; {cause_in(self._causes(why))}", problem)


@dataclasses.dataclass
class _Opening:
    """One write's request for a client id, for which other writes wait."""

    deadline: float
    found: _Findings
    ended: concurrent.futures.Future[None] = dataclasses.field(default_factory=concurrent.futures.Future)
    refusal: Error | None = None  # an error that is not a timeout, and so holds for the waiting writes too


class _Ids:
    def __init__(self) -> None:
        self.writer: Writer | None = None
        # The write id generator used before close(). It is kept so that the client can still ask the cluster to drop
        # the stored results of those writes.
        self.closed_writer: Writer | None = None
        self.opening: _Opening | None = None
        self.was_unusable = False


def _now() -> float:
    return time.monotonic()


def milliseconds(duration: Duration, name: str) -> int:
    if type(duration) is int and duration >= 0:
        return duration * 1000
    seconds = duration.total_seconds() if isinstance(duration, datetime.timedelta) else duration
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not 0 <= seconds < math.inf:
        raise ValueError(f"{name} must be a number of seconds or a timedelta, and not negative; it is {duration!r}")
    return math.ceil(round(min(seconds, 1e18) * 1000, 6))


def max_age_seconds(stale_if_error: MaxAge) -> float | None:
    if stale_if_error is None:
        return None
    if stale_if_error == "any" or stale_if_error == math.inf:
        return math.inf
    return milliseconds(stale_if_error, "stale_if_error") / 1000


def backoff(failures: int) -> float:
    return min(0.01 * 2 ** min(failures, 6), 0.5) * random.uniform(0.5, 1)


def _has_deleted_value(reply: Reply) -> bool:
    return "txn" in reply.body and any(result[0] == "delete" and len(result) > 2 for result in reply.body["txn"])


def _may_be_foreign(answer: Reply | dict[str, Any] | None, cluster: str | None) -> bool:
    if isinstance(answer, Reply):
        return not answer.token or answer.token.text[:8] != cluster
    return answer is not None and answer.get("reason") == "token_other_cluster"


class Caller:
    """Sends requests and retries them. Shared by the blocking client and the asyncio client."""

    def __init__(self, endpoints: str | Iterable[str], access: Access, trust: Trust, timeout: Duration,
                 max_connections: int, route: str) -> None:
        texts = [text.strip() for text in (endpoints.split(",") if isinstance(endpoints, str) else endpoints)]
        if not texts:
            raise ValueError("there is no endpoint")
        if milliseconds(timeout, "timeout") == 0:
            raise ValueError("timeout must not be 0")
        if isinstance(max_connections, bool) or not isinstance(max_connections, int) or max_connections < 1:
            raise ValueError(f"max_connections must be a positive integer, not {max_connections!r}")
        if route not in ROUTES:
            raise ValueError(f'route must be "ordered" or "nearest", not {route!r}')
        entries = [Endpoint(text, trust.is_given, trust, min(max_connections, sys.maxsize), bool(access.header))
                   for text in texts]
        self._is_default = texts == [LOCAL]
        self._access = access
        self._timeout = min(milliseconds(timeout, "timeout"), _MAX_TIMEOUT_MS) / 1000
        self._routing = PerProcess(lambda: Routing(entries, route == "nearest", _now))
        # Each process needs its own client id. With a shared id, it could get the result of another process's write.
        self._ids = PerProcess(_Ids)
        self.is_lazy = False  # whether a lazy replica (one that lags on purpose, for tests) has answered

    @property
    def timeout(self) -> float:
        return self._timeout

    @property
    def route(self) -> Route:
        return self._routing.get().route

    def close(self) -> None:
        # Drop the client id: processes resumed from one memory snapshot have the same pid, and would share the id.
        ids = self._ids.get()
        ids.closed_writer, ids.writer = ids.writer or ids.closed_writer, None
        self._routing.get().close()

    def call(self, request: Request, session: Session) -> Steps[Reply]:
        deadline = time.monotonic() + min(self._timeout, request.timeout) + request.waits
        is_probed = False
        while True:
            doubts, is_unsure, held = session._doubts, session._is_unsure(), session._held()
            try:
                token = (yield from self._judge(held, deadline)) if len(held) > 1 else held[0] if held else None
                if is_unsure and not request.writes:
                    token = yield from self._probe(token, deadline)
                text = token.text if token else "new" if session._is_new and not request.writes else None
                headers = {"Tidemark-Session": text} if text else {}
                reply = yield from (self._write(request, headers, deadline) if request.writes
                                    else self._try(request, headers, deadline))
            except HistoryLost as error:
                if request.has_position and session._on_lost and not is_probed:
                    is_probed = True
                    # The node rejected either the session token or the `since` position. This extra read resets the
                    # session if its token is at fault.
                    yield from self.call(_PROBE, session)
                elif is_probed or not session._recover(held, error):
                    raise
                continue
            except (MayHaveHappened, GeneratorExit):  # GeneratorExit means that the call was cancelled
                if request.writes:
                    session._doubt()
                raise
            if reply.token:
                session._advance(held, reply.token)
                if is_unsure:
                    session._settle(doubts)
                if request.writes:
                    session.wrote = True
            if not reply.found and reply.body.get("code") != MISSING:
                raise refusal(reply.body)
            reply.judged = held
            return reply

    def forget_writes(self, timeout: float) -> Steps[None]:
        """Makes the cluster drop the stored results of this client's writes so far, and reject late copies."""
        ids = self._ids.get()
        for writer in filter(None, (ids.closed_writer, ids.writer)):
            with contextlib.suppress(_UnusableId):
                yield from self._forget(writer, writer.last, timeout)

    def _forget(self, writer: Writer, seq: int, timeout: float) -> Steps[None]:
        deadline = time.monotonic() + self._timeout
        while not writer.has_ended_up_to(seq):
            if time.monotonic() >= deadline:
                raise Unavailable("an earlier write of this client has not ended")
            yield Pause(0.01)
        if writer.forgotten < seq:
            nothing = Request("POST", "/v1/txn", b'{"txn":[]}', writes=True, timeout=timeout, is_urgent=True,
                              writer=writer)
            yield from self.call(nothing, Session())

    def forget_deletions(self, writer: Writer | None = None, up_to: int | None = None) -> Steps[None]:
        """Makes the cluster drop stored write results that contain deleted values.

        Otherwise those values would be in every backup until this client writes again.
        """
        if (writer := writer or self._ids.get().writer) and writer.last_deletion > writer.forgotten:
            with contextlib.suppress(Error):  # the keys are deleted even if this cleanup fails
                yield from self._forget(writer, min(up_to or writer.last, writer.last_deletion), _FORGET_SECONDS)

    def _forget_deletions_soon(self, writer: Writer, may_delay_exit: bool) -> None:
        """Runs `forget_deletions` shortly, in a background thread.

        Process exit normally waits for that thread. A thread started during the exit is a daemon unless
        `may_delay_exit` is set, so that continuing deletions cannot block the exit forever.
        """
        seq, main_is_alive = writer.last_deletion, threading.main_thread().is_alive()
        is_daemon = not (main_is_alive or may_delay_exit)

        def clean() -> None:
            threading.Event().wait(_FORGET_AFTER_SECONDS)
            # During exit, Python 3.12 cannot start another thread, so this thread also cleans up after later deletions.
            run(self.forget_deletions(writer, seq if threading.main_thread().is_alive() else None))
            writer.cleaning.release()
            if writer.last_deletion > seq:
                self._forget_deletions_soon(writer, main_is_alive)

        if not may_start_threads():
            run(self.forget_deletions(writer))
        elif writer.cleaning.acquire(blocking=False):
            try:
                threading.Thread(target=clean, name="tidemark-forget", daemon=is_daemon).start()
            except RuntimeError:  # the deletion succeeded even though the cleanup cannot start
                writer.cleaning.release()

    def _judge(self, held: list[Token], deadline: float) -> Steps[Token]:
        """Merges the session tokens `held` into one, by sending them in linearizable reads."""
        # Merge in a scratch session. If the cluster was restored from a backup by mistake, its tokens must not replace
        # those of the real session.
        scratch = Session()
        for token in held:
            scratch._advance((), token)
        while len(left := scratch._held()) > 1:
            scratch._advance(left[:1], (yield from self._probe(left[0], deadline)))
        return left[0]

    def _probe(self, token: Token | None, deadline: float) -> Steps[Token]:
        """Does a linearizable read. Returns a session token that covers `token` and all committed writes."""
        headers = {"Tidemark-Session": token.text} if token else {}
        reply = yield from self._try(_PROBE, headers, deadline)
        if not reply.token:
            raise NoEffect("the answer lacks the header Tidemark-Session")
        return reply.token

    def _writer(self, ids: _Ids, deadline: float) -> Steps[Writer]:
        # Each client id costs a log entry and a slot in the cluster, so concurrent first writes share one id request.
        began, found = time.monotonic(), _Findings()
        found.why = f"{self.route.endpoint}: no answer in time"
        while (writer := ids.writer) is None:
            opening, now = ids.opening, time.monotonic()
            if now >= deadline:
                raise found.error("unavailable")
            if not opening or now >= opening.deadline:
                yield from self._open(ids, _Opening(deadline, copy.copy(found)))
                continue
            found = opening.found
            yield Wait(opening.ended, min(deadline, opening.deadline) - now)
            if opening.refusal:
                raise copy.copy(opening.refusal)
            if not ids.writer:
                # Let the newest write ask next. It has the most time left, so the other writes are woken rarely.
                now = time.monotonic()
                yield Pause(max(min((now - began) / 20, deadline - now), 0))
        return writer

    def _open(self, ids: _Ids, opening: _Opening) -> Steps[None]:
        ids.opening = opening
        try:
            request = Request("POST", "/v1/clients", b"{}", opens=True, reopens=ids.was_unusable)
            body = (yield from self._try(request, {}, opening.deadline, opening.found)).body
            name = f"{body.get('client')}:{body.get('key')}" if isinstance(body, dict) else ""
            if not re.fullmatch(r"[0-9]+:[0-9a-f]+", name):
                raise NoEffect("the answer to POST /v1/clients is not a node's")
            ids.writer = ids.writer or Writer(body["client"], body["key"])
        except Error as error:
            if not isinstance(error, Unavailable) or time.monotonic() < opening.deadline - self._timeout / 5:
                opening.refusal = error
            raise
        finally:
            opening.deadline = -math.inf
            opening.ended.set_result(None)

    def _write(self, request: Request, headers: dict[str, str], deadline: float) -> Steps[Reply]:
        ids = self._ids.get()
        while True:
            writer = request.writer or ids.writer or (yield from self._writer(ids, deadline))
            seq, once = writer.begin()
            has_succeeded = has_deleted = False
            try:
                reply = yield from self._try(request, {**headers, "Tidemark-Once": once}, deadline)
                has_succeeded, has_deleted = reply.found, _has_deleted_value(reply)
                return reply
            except Error as error:
                if error.reason in _UNUSABLE_ID and ids.writer is writer:
                    ids.writer, ids.was_unusable = None, True
                if not isinstance(error, _UnusableId) or request.writer:
                    raise
            finally:
                writer.end(seq, has_succeeded, has_deleted)
                if has_deleted:
                    self._forget_deletions_soon(writer, not threading.current_thread().daemon)

    def _try(self, request: Request, headers: dict[str, str], deadline: float,
             found: _Findings | None = None) -> Steps[Reply]:
        """Retries the request until it has a final result or the deadline passes."""
        routing, patience, now = self._routing.get(), min(self._timeout, request.timeout) / 5, time.monotonic()
        kind: Kind = "write" if request.writes else "open" if request.opens else "read"
        router = routing.router
        if now >= routing.look_at or not router.is_settled or (kind != "read" and not router.is_agreed):
            yield from routing.prepare(kind != "read", patience, deadline)
            now = time.monotonic()
        headers = self._access.header | headers | (request.condition or {})
        attempts = Attempts(router, kind, deadline, patience, request.waits, random.random, request.is_urgent)
        found, tries = found or _Findings(), Tries(routing, attempts, request.writes)
        # Permits limit the concurrent requests to an endpoint. A long poll takes no permit, because idle watchers
        # would otherwise starve all other requests.
        needs_permit = not request.waits and not request.is_urgent
        try:
            while not attempts.is_over(now):
                if now >= attempts.next_at and (chosen := tries.choose(now)):
                    at, endpoint, is_fallback = chosen
                    # A try at an address of the other IP family ignores the connection limit, which stalled tries may
                    # have used up.
                    takes_permit = needs_permit and not is_fallback
                    has_permit = not takes_permit or endpoint.permits.try_acquire() or (
                        yield from tries.admit(at, endpoint, self._timeout, deadline))
                    if has_permit is False:
                        found.why = f"{endpoint.name}: all connections were busy (see max_connections)"
                        break
                    if has_permit:
                        permits = endpoint.permits if takes_permit else None
                        tries.add(self._start(request, headers, chosen, permits, tries, found, routing, deadline))
                elif attempts.is_over(now):
                    break
                ended = yield from tries.wait(until := min(attempts.next_at, deadline))
                now = time.monotonic()
                if not ended:
                    now = max(now, until)  # a timer may be a little early
                elif reply := self._conclude(request, headers, ended, tries, found, routing, now):
                    return reply
            last = tries.open[-1] if tries.open and tries.open[-1].attempt is attempts.latest else None
            if not found.outcome:
                tries.give_up()
            if last:
                found.why, found.problem = f"{last.endpoint.name}: {last.failure}", None
        except GeneratorExit:
            if not request.waits:
                tries.note_cancellation(patience)
            raise
        finally:
            tries.close()
        if found.compacted:
            with routing.changing():
                found.compacted._is_partial = attempts.may_find_changes(now)
        raise found.error(attempts.verdict)

    def _start(self, request: Request, headers: dict[str, str], chosen: tuple[int, Endpoint, bool],
               permits: Semaphore | None, tries: Tries, found: _Findings, routing: Routing, deadline: float) -> Try:
        (at, endpoint, is_fallback), now, was_lazy = chosen, time.monotonic(), self.is_lazy
        dial = Dial(tries.taken_addresses(now) if tries.open else ())
        try:
            url = request.url()
            if request.has_soft_bound and was_lazy:
                url = re.sub(r"(?<=[?&])max_staleness_ms=[0-9]+&?", "", url).rstrip("?&")
            exchange = endpoint.exchange(request.method, url, headers, request.body, deadline, dial)
            # Check the endpoint's cluster id first if the request may reach a different cluster, for example at an
            # address of the other IP family, or after a node has rejected our client id (`reopens`).
            is_doubtful = request.reopens or is_fallback or endpoint.checked_turn != endpoint.resolver.fallbacks.turn
            needs_check = routing.router.needs_check(at, now) or (is_doubtful and routing.router.has_cluster)
            # A node that is not ready answers a check late, but may serve a read with a session token at once. That
            # read's reply names the cluster too.
            is_unchecked = needs_check and not (request.writes or found.has_met_stranger or routing.router.foreign(at))
            is_unchecked = is_unchecked and "Tidemark-Session" in headers and not request.waits
            if needs_check and not is_unchecked:
                exchange = routing.check(at, endpoint, dial, deadline, self._access.header, exchange)
            attempt = tries.attempts.begin(at, now)
            return Try(attempt, endpoint, permits, was_lazy, dial, is_fallback, Task(exchange), is_unchecked)
        except BaseException:
            if permits:
                permits.release()
            raise

    def _conclude(self, request: Request, headers: dict[str, str], ended: Try, tries: Tries, found: _Findings,
                  routing: Routing, now: float) -> Reply | None:
        """Reports a finished try to `Attempts` and the router. Returns the reply if the try has succeeded."""
        reply, may_have_effect = self._assess(request, headers, ended, found, routing)
        if not isinstance(reply, Reply):
            is_strange = not found.problem or found.problem.get("reason") in _UNUSABLE_ID
            if reply == "denied" or (reply == "refused" and is_strange):
                routing.doubt(ended.endpoint)
            elif found.problem and found.problem.get("reason") == "token_other_cluster":
                # The session token is from another cluster. The address may have been reassigned, so repeat the DNS
                # lookup soon. Keep the connections, because the token may simply be an old one.
                routing.hurry(ended.endpoint)
            tries.ended(ended, reply, may_have_effect, (found.problem or {}).get("retry_after_ms", 0) / 1000, now)
            return None
        tries.ended(ended, "served", True, 0, now)
        attempt = ended.attempt
        if request.writes:
            routing.router.wrote_at = now
        elif "tidemark-stale" in reply.headers.lower:
            with routing.changing() as router:
                router.found_stale(attempt.at, now)
        elif attempt.began >= routing.router.sample_at and "Tidemark-Session" in headers and request.is_quick_read():
            routing.sample(attempt.at, attempt.began, reply.headers)
        return reply

    def _assess(self, request: Request, headers: dict[str, str], ended: Try, found: _Findings,
                routing: Routing) -> tuple[Reply | Outcome, bool]:
        """Classifies a finished try, and records any error in `found`.

        Returns a pair: the reply or the kind of failure, and whether the try may have had an effect.
        """
        endpoint, result = ended.endpoint, ended.task.result
        if isinstance(result, Broken):
            return self._assess_broken(endpoint, result, found), result.sent
        answer = parse_response(result, request.writes)
        may_have_effect = not isinstance(answer, dict) or answer["effect"] != "none"
        if ended.is_unchecked and _may_be_foreign(answer, routing.router.cluster):
            found.has_met_stranger = True
            return "again", False
        if isinstance(answer, Reply):
            if answer.token and not routing.accepts(ended.attempt.at, answer.token):
                found.why, found.problem = f"{endpoint.name}: {FOREIGN}", None
                return "broken", True
            if "tidemark-lazy" in answer.headers.lower and answer.headers.get("tidemark-lazy"):
                self.is_lazy = True
                routing.router.found_lazy(ended.attempt.at)
                if request.has_soft_bound and not ended.was_lazy:
                    return "again", True
            return answer, True
        if answer is None:
            found.answered(endpoint, f"an answer with status {result.status} that is not a node's", None)
            if result.status >= 500 or result.status in (408, 429):
                return "busy", True
            return found.refuse(NoEffect(found.why, {"status": result.status}), result.status in _DENYING), True
        found.answered(endpoint, str(answer.get("detail")), answer)
        if request.writes and answer.get("reason") in _UNUSABLE_ID:
            # The node rejected the write's client id. This attempt had no effect, but an earlier one may have.
            return found.refuse(_UnusableId(found.why, answer)), False
        if request.has_fallback and answer.get("reason") == "level_too_low":
            return found.refuse(refusal(answer)), may_have_effect
        return self._assess_problem(result.status, answer, headers, found), may_have_effect

    def _assess_broken(self, endpoint: Endpoint, result: Broken, found: _Findings) -> Outcome:
        found.why, found.problem = f"{endpoint.name}: {result.error}", None
        if isinstance(result.error, ConnectionRefusedError) and self._is_default:
            found.why += "; start a node with `tidemark-node serve --dev`, or set TIDEMARK_URL"
        if endpoint.is_tls_implied and isinstance(result.error, ssl.SSLError | ConnectionResetError):
            found.why += f" (an access token turns TLS on: give `ca`, or write http://{endpoint.name} for plain text)"
        if result.was_kept and not isinstance(result.error, TimeoutError):
            endpoint.close()
            return "again"
        return "untrusted" if isinstance(result.error, ssl.SSLCertVerificationError) else "broken"

    def _assess_problem(self, status: int, problem: dict[str, Any], headers: dict[str, str],
                        found: _Findings) -> Outcome:
        if problem.get("reason") == "access_denied" and self._access.renew(headers):
            headers |= self._access.header
            with self._routing.get().changing() as router:
                router.forget_access()
            return "again"
        if problem.get("reason") == "compacted":
            found.compacted = Compacted(str(problem.get("detail")), problem)
            return "lacks"
        if problem.get("code") in _BUSY or status == 408:
            return "busy"
        if problem.get("code") in _OUTCOMES:
            found.outcome = refusal(problem)
            return "served"
        outcome = found.refuse(refusal(problem), status in _DENYING)
        return "outside" if status == 403 and "outside the prefixes" in str(problem.get("detail")) else outcome
