"""One call: its session token, its write id, and its tries at the endpoints."""

import contextlib
import dataclasses
import datetime
import decimal
import functools
import json
import math
import os
import random
import re
import ssl
import threading
import time
import urllib.parse
from collections.abc import Iterable, Sequence
from typing import Any, Literal

from ._access import Access
from ._environment import LOCAL
from ._errors import Error, HistoryLost, MayHaveHappened, NoEffect, Unavailable, refusal
from ._http import WRONG_PORT, Broken, Endpoint, Headers, Response
from ._session import Session, Token
from ._steps import Pause, PerProcess, Steps, may_start_threads, run
from ._waiting import Semaphore
from ._writer import Writer

Duration = float | datetime.timedelta  # a number is in seconds
MaxAge = Duration | Literal["any"] | None
# These codes come from the log, so they are the outcome of all tries of a write. Others speak of one try only.
_OUTCOMES = (14, 20, 22)
_MISSING = 20
_BUSY = (11, 13)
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
    has_soft_bound: bool = False  # which is left out at a lazy replica, where it would hide a mistake
    writer: Writer | None = None  # in place of the present one

    def url(self, key_in_path: bool) -> str:
        if self.key is None:
            return self.target
        key = self.key.encode().decode("latin-1").translate(_PERCENT_ENCODED)
        # Proxies resolve "." and ".." in a path and merge slashes, some even if these are encoded. A query is safe.
        if key_in_path:
            return "/v1/keys/" + key.replace(".", "%2E") + self.target
        return f"/v1/key?key={key}{self.target.replace('?', '&', 1)}"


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


class _Ids:
    def __init__(self) -> None:
        self.writer: Writer | None = None
        self.closed_writer: Writer | None = None  # the one before close(), whose writes may have to be forgotten
        self.opening_until = 0.0


def milliseconds(duration: Duration, name: str) -> int:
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
        return _JSON.decode(text)
    except ValueError:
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


def _is_unknown_route(response: Response, answer: Reply | dict[str, Any] | None) -> bool:
    return response.status == 404 and not isinstance(answer, Reply)


def _has_deleted_value(reply: Reply) -> bool:
    return any(result[0] == "delete" and len(result) > 2 for result in reply.body.get("txn", ()))


class Caller:
    """The part of a client that is the same for threads and asyncio."""

    def __init__(self, endpoints: str | Iterable[str], access: Access, ca: str | os.PathLike | None,
                 tls: ssl.SSLContext | None, timeout: Duration, max_connections: int) -> None:
        texts = [text.strip() for text in (endpoints.split(",") if isinstance(endpoints, str) else endpoints)]
        if not texts:
            raise ValueError("there is no endpoint")
        if ca and tls:
            raise ValueError("give ca or tls, not both")
        if milliseconds(timeout, "timeout") == 0:
            raise ValueError("timeout must not be 0")
        if isinstance(max_connections, bool) or not isinstance(max_connections, int) or max_connections < 1:
            raise ValueError(f"max_connections must be a positive integer, not {max_connections!r}")
        context = functools.cache(lambda: tls or ssl.create_default_context(cafile=ca))
        self._endpoints = [Endpoint(text, bool(ca or tls), context, max_connections) for text in texts]
        self._access = access
        self._timeout = milliseconds(timeout, "timeout") / 1000
        self._preferred = (0, 0.0)  # an endpoint, and until when
        # Two processes with one id would get the outcomes of each other's writes.
        self._ids = PerProcess(_Ids)
        self.is_lazy = False  # whether a lazy replica has answered

    @property
    def timeout(self) -> float:
        return self._timeout

    def close(self) -> None:
        # Processes that are resumed from one memory snapshot have the same process id.
        ids = self._ids.get()
        ids.closed_writer, ids.writer = ids.writer or ids.closed_writer, None
        for endpoint in self._endpoints:
            endpoint.close()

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
                body = (yield from self._try(Request("POST", "/v1/clients", b"{}"), {}, deadline)).body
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
                    ids.writer = None
                if not isinstance(error, _UnusableId) or request.writer:
                    raise
            finally:
                writer.end(seq, has_succeeded, has_deleted)
                if has_deleted:
                    self._forget_deletions_soon(writer, not threading.current_thread().daemon)

    def _first_choice(self) -> int:
        at, until = self._preferred
        return at if time.monotonic() < until else 0

    def _admit(self, at: int, deadline: float) -> Steps[tuple[int, Semaphore | None]]:
        """Waits until one more connection may be used. Returns the endpoint, and the semaphore if it gave a permit."""
        while True:
            endpoint = self._endpoints[at]
            permits, failures = endpoint.permits.get(), endpoint.failures
            if not (yield from permits.acquire(deadline)):
                return at, None
            # If the endpoint has failed meanwhile, its queue moves on. Otherwise each waiter would time out there.
            better = at if endpoint.failures == failures else self._first_choice()
            is_late = time.monotonic() >= deadline
            if better == at and not is_late:
                return at, permits
            permits.release()
            if is_late:
                return at, None
            at = better

    def _try(self, request: Request, headers: dict[str, str], deadline: float) -> Steps[Reply]:
        """Sends the same request until a node decides it or the time is over."""
        count, at = len(self._endpoints), self._first_choice()
        is_open = False  # an earlier try may have been carried out
        timeout, failures, untrusted = min(self._timeout, request.timeout) / 5, 0, set()
        lacks_key_route = None  # the endpoint that has just said so
        why, problem = "the time was over", None
        headers = self._access.header | headers | (request.condition or {})
        compacted = None  # another endpoint may still have those changes, so each is asked once
        while time.monotonic() < deadline and not (compacted and failures >= count):
            permits = None
            # A long poll takes no permit. Otherwise idle watchers would starve all other requests.
            if not request.waits and not request.is_urgent:
                permits = self._endpoints[at].permits.get()
                if not permits.try_acquire():
                    at, permits = yield from self._admit(at, deadline)
                if not permits:
                    why = f"{self._endpoints[at].name}: all connections were busy (see max_connections)"
                    break
            endpoint, now = self._endpoints[at], time.monotonic()
            key_in_path = endpoint is lacks_key_route or now < endpoint.lacks_key_route_until
            url, was_lazy = request.url(key_in_path), self.is_lazy
            if request.has_soft_bound and was_lazy:
                url = re.sub(r"(?<=[?&])max_staleness_ms=[0-9]+&?", "", url).rstrip("?&")
            try:
                result = yield from endpoint.exchange(request.method, url, headers, request.body,
                                                      min(deadline, now + request.waits + timeout))
            finally:
                if permits:
                    permits.release()
            if isinstance(result, Response):
                answer = _understand(result, request.writes)
                if request.key is not None and not key_in_path and _is_unknown_route(result, answer):
                    is_open |= request.writes and (not isinstance(answer, dict) or answer["effect"] != "none")
                    why, lacks_key_route = f"{endpoint.name}: it does not know /v1/key", endpoint
                    continue
                # A proxy that answers 404 to everything says nothing about the nodes.
                if endpoint is lacks_key_route and answer is not None:
                    endpoint.lacks_key_route_until = now + _KEY_ROUTE_RETRY_SECONDS
            lacks_key_route = None
            problem = None
            if isinstance(result, Broken):
                is_open |= request.writes and result.sent
                why = f"{endpoint.name}: {result.error}"
                if isinstance(result.error, ConnectionRefusedError) and count == 1 and endpoint.name == LOCAL:
                    why += "; start a node with `tidemark-node serve --dev`, or set TIDEMARK_URL"
                if isinstance(result.error, TimeoutError):
                    timeout *= 2 ** (1 / count)
                elif result.was_kept:
                    endpoint.close()
                    continue
                elif isinstance(result.error, ssl.SSLCertVerificationError):
                    untrusted.add(at)
                    if len(untrusted) == count:
                        break
            elif isinstance(answer, Reply):
                if answer.headers.get("tidemark-lazy"):
                    self.is_lazy = True
                    if request.has_soft_bound and not was_lazy:
                        continue
                return answer
            elif answer is None:
                is_open |= request.writes
                why = f"{endpoint.name}: {_describe_foreign(result)}"
                if result.status < 500 and result.status not in (408, 429):
                    raise (MayHaveHappened if is_open else NoEffect)(why, {"status": result.status})
            else:
                problem, why = answer, f"{endpoint.name}: {answer.get('detail')}"
                if request.writes and answer.get("reason") in _UNUSABLE_ID:
                    raise (MayHaveHappened if is_open else _UnusableId)(why, problem)
                is_open |= request.writes and answer["effect"] != "none"
                if answer.get("reason") == "access_denied" and self._access.renew(headers):
                    headers |= self._access.header
                    continue
                if answer.get("reason") == "compacted":
                    compacted, at, failures = answer, (at + 1) % count, failures + 1
                    continue
                if answer.get("code") not in _BUSY and result.status != 408:
                    if is_open and answer.get("code") not in _OUTCOMES:
                        break
                    raise refusal(answer)
            endpoint.leave()
            at = (at + 1) % count
            # The more a failure has cost, the later is the first endpoint tried again.
            stay = min(max(20 * (time.monotonic() - now - request.waits), 1), 60)
            self._preferred = (at, max(self._preferred[1], time.monotonic() + stay))
            failures += 1
            if failures % count == 0:
                pause = max(backoff(failures // count), (problem or {}).get("retry_after_ms", 0) / 1000)
                left = max(0, deadline - time.monotonic())
                yield Pause(min(pause, left))
                # A timer may be early, and a try without any time would only leave a refused write in doubt.
                if pause >= left:
                    break
        if compacted:
            raise refusal(compacted)
        if is_open:
            raise MayHaveHappened(f"the write may have taken effect; last, {why}", problem)
        raise Unavailable(f"no node served the request; last, {why}", problem)
