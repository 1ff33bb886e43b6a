"""One call: its session token, its write id, and its tries at the endpoints."""

import contextlib
import dataclasses
import datetime
import decimal
import json
import math
import random
import re
import ssl
import threading
import time
import urllib.parse
from collections.abc import Iterable, Sequence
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
from ._http import WRONG_PORT, Broken, Endpoint, Headers, Response
from ._routing import Route, Routing
from ._session import Session, Token
from ._steps import Pause, PerProcess, Steps, Task, may_start_threads, run
from ._tries import Tries, Try
from ._trust import Trust
from ._waiting import Semaphore
from ._writer import Writer

Duration = float | datetime.timedelta  # a number is in seconds
MaxAge = Duration | Literal["any"] | None
# These codes come from the log, so they are the outcome of all tries of a write. Others speak of one try only.
_OUTCOMES = (14, 20, 22)
_MISSING = 20
_BUSY = (11, 13)
_DENYING = (401, 403, 421)  # HTTP statuses with which an endpoint rejects the access token or the host name
# The cluster has forgotten the id, or another process has it too, as after both were resumed from one memory snapshot.
_UNUSABLE_ID = ("outcome_forgotten", "seq_reused")
_KEY_ROUTE_RETRY_SECONDS = 60  # an older node may have been upgraded by then
_FORGET_AFTER_SECONDS = 0.1  # in a busy client, another write comes first
_FORGET_SECONDS = 2
_PERCENT_ENCODED = [urllib.parse.quote(bytes([byte]), safe="") for byte in range(256)]  # faster than quote itself
_JSON = json.JSONDecoder()


@dataclasses.dataclass(slots=True)
class Request:
    method: str
    target: str
    body: bytes | None = None
    writes: bool = False
    waits: float = 0  # for so many seconds at the node
    condition: dict[str, str] | None = None  # as a header
    has_position: bool = False  # which can get a verdict as the session can
    key: str | None = None  # then `target` is only the query, which may be empty
    timeout: float = math.inf  # applies if it is shorter than the client's
    is_urgent: bool = False  # and must not wait for a free connection
    # If true, the request's staleness bound is dropped once a lazy replica (a replica that lags on purpose) has
    # answered this client. The bound would force a fresh read there, and so hide bugs that the lag is meant to expose.
    has_soft_bound: bool = False
    opens: bool = False  # whether this request obtains a client id, which is used to deduplicate writes
    reopens: bool = False  # whether the request asks for a client id after some earlier id was rejected
    writer: Writer | None = None  # in place of the present one

    def url(self, key_in_path: bool) -> str:
        if self.key is None:
            return self.target
        key = self.key.encode().decode("latin-1").translate(_PERCENT_ENCODED)
        # Proxies resolve "." and ".." in a path and merge slashes, some even if these are encoded. A query is safe.
        if key_in_path:
            return "/v1/keys/" + key.replace(".", "%2E") + self.target
        return f"/v1/key?key={key}{self.target.replace('?', '&', 1)}"

    def is_quick_read(self) -> bool:
        """Whether a healthy node serves it by itself and at once, if it comes with a session token."""
        is_read = not self.writes and (self.key is not None or self.target.startswith("/v1/batch-read"))
        return is_read and "max_staleness_ms=0" not in self.target


# A linearizable read. Any access token may ask for this key, whatever its prefixes.
_PROBE = Request("GET", "?max_staleness_ms=0", key="")


@dataclasses.dataclass(slots=True)
class Reply:
    found: bool
    headers: Headers
    body: Any
    token: Token | None
    judged: Sequence[Token] = ()  # the session's tokens, which `token` proves
    stale_age: float | None = None


class _UnusableId(NoEffect):
    """The write's id is of no use, and no try of it is open."""


class _Findings:
    """What the tries of a request have shown, while none has succeeded."""

    why = "the time was over"
    problem: dict[str, Any] | None = None
    outcome: Error | None = None  # a definite error that is the call's final result, such as a failed condition
    # An error that rejected one attempt. Another attempt of the same call may still have taken effect.
    refusal: Error | None = None
    denial: Error | None = None  # an error that denied access, such as HTTP 401 or 403
    compacted: Compacted | None = None
    # The endpoint that answered the previous attempt with 404, probably because it is too old to support /v1/key.
    lacks_key_route: Endpoint | None = None
    # The latest error of each endpoint and reason. The last try may be a mere timeout, which would hide the cause.
    _answers: dict[tuple[str, str], str] | None = None

    def answered(self, endpoint: Endpoint, detail: str, problem: dict[str, Any] | None) -> None:
        """Records an error response. `problem` is None if the response is not a node's."""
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


class _Ids:
    def __init__(self) -> None:
        self.writer: Writer | None = None
        self.closed_writer: Writer | None = None  # the one before close(), whose writes may have to be forgotten
        self.opening_until = 0.0
        self.was_unusable = False


def _now() -> float:
    return time.monotonic()


def milliseconds(duration: Duration, name: str) -> int:
    if type(duration) is int and duration >= 0:
        return duration * 1000
    seconds = duration.total_seconds() if isinstance(duration, datetime.timedelta) else duration
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not 0 <= seconds < math.inf:
        raise ValueError(f"{name} must be a number of seconds or a timedelta, and not negative; it is {duration!r}")
    return math.ceil(round(seconds * 1000, 6))


def max_age_seconds(stale_if_error: MaxAge) -> float | None:
    if stale_if_error is None:
        return None
    if stale_if_error == "any" or stale_if_error == math.inf:
        return math.inf
    return milliseconds(stale_if_error, "stale_if_error") / 1000


def backoff(failures: int) -> float:
    return min(0.01 * 2 ** min(failures, 6), 0.5) * random.uniform(0.5, 1)


def _decode(body: bytes) -> Any:
    text = body.decode()
    try:
        value, end = _JSON.raw_decode(text)
        if text[end:] in ("", "\n"):
            return value
    except ValueError:
        pass
    # Python refuses to parse longer integers, which takes quadratic time.
    return json.loads(text, parse_int=lambda word: int(word) if len(word) <= 4300 else decimal.Decimal(word))


def _understand(response: Response, writes: bool) -> Reply | dict[str, Any] | None:
    """Returns a success, a node's description of an error, or None for what does not come from a node."""
    try:
        body = _decode(response.body)
        text = response.headers.get("tidemark-session")
        token = Token.parse(text) if text else None
    except ValueError:
        return None
    if response.status == 200:
        is_ours = not writes or (isinstance(body, dict) and "commit_index" in body)
        return Reply(True, response.headers, body, token) if is_ours else None
    is_problem = response.headers.get("content-type").startswith("application/problem+json")
    if not is_problem or not isinstance(body, dict) or body.get("effect") not in ("none", "unknown"):
        return None
    if body.get("code") == _MISSING or body.get("reason") == "index_mismatch":
        return Reply(False, response.headers, body, token)
    return body


def _describe_foreign(response: Response) -> str:
    """Describes an answer that does not come from a node's HTTP port."""
    if b"does not speak HTTP here" in response.body:
        return WRONG_PORT
    return f"an answer with status {response.status} that is not a node's"


def _has_deleted_value(reply: Reply) -> bool:
    return "txn" in reply.body and any(result[0] == "delete" and len(result) > 2 for result in reply.body["txn"])


class Caller:
    """The part of a client that is the same for threads and asyncio."""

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
        entries = [Endpoint(text, trust.is_given, trust, max_connections) for text in texts]
        self._is_default = texts == [LOCAL]
        self._access = access
        self._timeout = milliseconds(timeout, "timeout") / 1000
        self._routing = PerProcess(lambda: Routing(entries, route == "nearest", _now))
        # Two processes with one id would get the outcomes of each other's writes.
        self._ids = PerProcess(_Ids)
        self.is_lazy = False  # whether a lazy replica has answered

    @property
    def timeout(self) -> float:
        return self._timeout

    @property
    def route(self) -> Route:
        return self._routing.get().route

    def close(self) -> None:
        # Processes that are resumed from one memory snapshot have the same process id.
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
                reply = yield from (self._write if request.writes else self._try)(request, headers, deadline)
            except HistoryLost as error:
                if request.has_position and session._on_lost and not is_probed:
                    is_probed = True
                    yield from self.call(_PROBE, session)  # begins anew if the session is to blame
                elif is_probed or not session._recover(held, error):
                    raise
                continue
            except (MayHaveHappened, GeneratorExit):  # the second is a cancellation
                if request.writes:
                    session._doubt()
                raise
            if reply.token:
                session._advance(held, reply.token)
                if is_unsure:
                    session._settle(doubts)
                if request.writes:
                    session.wrote = True
            if not reply.found and reply.body.get("code") != _MISSING:
                raise refusal(reply.body)
            reply.judged = held
            return reply

    def forget_writes(self, timeout: float) -> Steps[None]:
        """Has the cluster forget the writes so far. Their results leave its state, and none can take effect later."""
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
        """Otherwise deleted values would be in each backup until this client writes again."""
        if (writer := writer or self._ids.get().writer) and writer.last_deletion > writer.forgotten:
            with contextlib.suppress(Error):  # the keys are deleted all the same
                yield from self._forget(writer, min(up_to or writer.last, writer.last_deletion), _FORGET_SECONDS)

    def _forget_deletions_soon(self, writer: Writer, may_delay_exit: bool) -> None:
        """The exit waits for the thread, but daemon threads that go on deleting must not keep the process alive."""
        seq, main_is_alive = writer.last_deletion, threading.main_thread().is_alive()
        is_daemon = not (main_is_alive or may_delay_exit)

        def clean() -> None:
            threading.Event().wait(_FORGET_AFTER_SECONDS)
            # Python 3.12 starts no further thread during the exit.
            run(self.forget_deletions(writer, seq if threading.main_thread().is_alive() else None))
            writer.cleaning.release()
            if writer.last_deletion > seq:
                self._forget_deletions_soon(writer, main_is_alive)

        if not may_start_threads():
            run(self.forget_deletions(writer))
        elif writer.cleaning.acquire(blocking=False):
            try:
                threading.Thread(target=clean, name="tidemark-forget", daemon=is_daemon).start()
            except RuntimeError:  # the deletion has succeeded all the same
                writer.cleaning.release()

    def _judge(self, held: list[Token], deadline: float) -> Steps[Token]:
        """Returns one token that proves all. A linearizable read exchanges each for one of the present term."""
        # The session itself takes none of these answers, which may come from a backup that is restored by mistake.
        scratch = Session()
        for token in held:
            scratch._advance((), token)
        while len(left := scratch._held()) > 1:
            scratch._advance(left[:1], (yield from self._probe(left[0], deadline)))
        return left[0]

    def _probe(self, token: Token | None, deadline: float) -> Steps[Token]:
        """Returns a token that proves this one, and all that is committed."""
        headers = {"Tidemark-Session": token.text} if token else {}
        reply = yield from self._try(_PROBE, headers, deadline)
        if not reply.token:
            raise NoEffect("the answer lacks the header Tidemark-Session")
        return reply.token

    def _writer(self, ids: _Ids, deadline: float) -> Steps[Writer]:
        # Each id is a log entry and takes a place in the cluster, so the first writes of a process share one.
        while (writer := ids.writer) is None:
            if time.monotonic() < min(ids.opening_until, deadline):
                yield Pause(0.002)
                continue
            ids.opening_until = deadline
            try:
                request = Request("POST", "/v1/clients", b"{}", opens=True, reopens=ids.was_unusable)
                body = (yield from self._try(request, {}, deadline)).body
                name = f"{body.get('client')}:{body.get('key')}" if isinstance(body, dict) else ""
                if not re.fullmatch(r"[0-9]+:[0-9a-f]+", name):
                    raise NoEffect("the answer to POST /v1/clients is not a node's")
                ids.writer = ids.writer or Writer(body["client"], body["key"])
            finally:
                ids.opening_until = 0
        return writer

    def _write(self, request: Request, headers: dict[str, str], deadline: float) -> Steps[Reply]:
        ids = self._ids.get()
        while True:
            writer = request.writer or (yield from self._writer(ids, deadline))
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

    def _try(self, request: Request, headers: dict[str, str], deadline: float) -> Steps[Reply]:
        """Sends the same request until a node decides it or the time is over."""
        routing, patience, now = self._routing.get(), min(self._timeout, request.timeout) / 5, time.monotonic()
        kind: Kind = "write" if request.writes else "open" if request.opens else "read"
        router = routing.router
        if now >= routing.look_at or not router.is_settled or (kind != "read" and not router.is_agreed):
            yield from routing.prepare(kind != "read", patience, deadline)
            now = time.monotonic()
        headers = self._access.header | headers | (request.condition or {})
        attempts = Attempts(router, kind, deadline, patience, request.waits, random.random, request.is_urgent)
        found, tries = _Findings(), Tries(routing, attempts, request.writes)
        # Permits limit the concurrent requests to an endpoint. A long poll takes no permit, because idle watchers
        # would otherwise starve all other requests.
        needs_permit = not request.waits and not request.is_urgent
        try:
            while not attempts.is_over(now):
                if now >= attempts.next_at and (chosen := tries.choose(now)):
                    at, endpoint, is_fallback = chosen
                    # A fallback goes to another address, and all permits may belong to tries that cannot connect.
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
        key_in_path = endpoint is found.lacks_key_route or now < endpoint.lacks_key_route_until
        try:
            url = request.url(key_in_path)
            if request.has_soft_bound and was_lazy:
                url = re.sub(r"(?<=[?&])max_staleness_ms=[0-9]+&?", "", url).rstrip("?&")
            exchange = endpoint.exchange(request.method, url, headers, request.body, deadline, dial)
            # `reopens` means that a node rejected the client id that deduplicates writes, and this request asks for a
            # new id. The rejection may have come from a different cluster, so check the cluster id first. An address of
            # the other IP family may lead to a different cluster too.
            is_doubtful = request.reopens or is_fallback or endpoint.checked_turn != endpoint.resolver.fallbacks.turn
            if routing.router.needs_check(at, now) or (is_doubtful and routing.router.has_cluster):
                exchange = routing.check(at, endpoint, dial, deadline, exchange)
            attempt = tries.attempts.begin(at, now)
            return Try(attempt, endpoint, permits, key_in_path, was_lazy, dial, is_fallback, Task(exchange))
        except BaseException:
            if permits:
                permits.release()
            raise

    def _conclude(self, request: Request, headers: dict[str, str], ended: Try, tries: Tries, found: _Findings,
                  routing: Routing, now: float) -> Reply | None:
        """Reports a finished try to `Attempts` and the router. Returns the reply if the try has succeeded."""
        reply, may_have_effect = self._assess(request, headers, ended, found)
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

    def _assess(self, request: Request, headers: dict[str, str], ended: Try,
                found: _Findings) -> tuple[Reply | Outcome, bool]:
        """Classifies a finished try, and records any error in `found`.

        Returns a pair: the reply or the kind of failure, and whether the try may have had an effect.
        """
        endpoint, result = ended.endpoint, ended.task.result
        lacks_key_route, found.lacks_key_route = found.lacks_key_route is endpoint, None
        if isinstance(result, Broken):
            return self._assess_broken(endpoint, result, found), result.sent
        answer = _understand(result, request.writes)
        may_have_effect = not isinstance(answer, dict) or answer["effect"] != "none"
        if result.status == 404 and not isinstance(answer, Reply) and request.key is not None and not ended.key_in_path:
            found.why, found.lacks_key_route = f"{endpoint.name}: it does not know /v1/key", endpoint
            return "again", may_have_effect
        # A proxy that answers 404 to everything says nothing about the nodes.
        if lacks_key_route and answer is not None:
            endpoint.lacks_key_route_until = ended.attempt.began + _KEY_ROUTE_RETRY_SECONDS
        if isinstance(answer, Reply):
            if "tidemark-lazy" in answer.headers.lower and answer.headers.get("tidemark-lazy"):
                self.is_lazy = True
                self._routing.get().router.found_lazy(ended.attempt.at)
                if request.has_soft_bound and not ended.was_lazy:
                    return "again", True
            return answer, True
        if answer is None:
            found.answered(endpoint, _describe_foreign(result), None)
            if result.status >= 500 or result.status in (408, 429):
                return "busy", True
            return found.refuse(NoEffect(found.why, {"status": result.status}), result.status in _DENYING), True
        found.answered(endpoint, str(answer.get("detail")), answer)
        if request.writes and answer.get("reason") in _UNUSABLE_ID:
            # The node rejected the write's client id. This attempt had no effect, but an earlier one may have.
            return found.refuse(_UnusableId(found.why, answer)), False
        return self._assess_problem(result.status, answer, headers, found), may_have_effect

    def _assess_broken(self, endpoint: Endpoint, result: Broken, found: _Findings) -> Outcome:
        found.why, found.problem = f"{endpoint.name}: {result.error}", None
        if isinstance(result.error, ConnectionRefusedError) and self._is_default:
            found.why += "; start a node with `tidemark-node serve --dev`, or set TIDEMARK_URL"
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
