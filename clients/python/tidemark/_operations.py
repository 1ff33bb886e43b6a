"""Builds the request for each client operation, and interprets the reply."""

import collections
import contextlib
import copy
import dataclasses
import datetime
import decimal
import inspect
import json
import logging
import math
import numbers
import re
import time
import urllib.parse
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from ._calls import Caller, Duration, MaxAge, backoff, max_age_seconds, milliseconds
from ._errors import (
    Compacted,
    ConditionFailed,
    MayHaveHappened,
    NoEffect,
    Unavailable,
    cause_in,
)
from ._messages import Reply, Request
from ._session import Session, Token
from ._steps import Await, Pause, Steps, T
from ._waiting import Stop, Stopped, within

_log = logging.getLogger("tidemark")
POLL_SECONDS = 5  # the duration of a long poll; detecting a hung node takes at least this long
_RETRY_SECONDS = 0.2
_PAGE_SIZE = 1000
# How long a linearizable read waits for a leader: longer than an election and the default staleness bound.
_LEADER_WAIT_SECONDS = 2
_BOUND = re.compile(r"(?<=[?&])max_staleness_ms=([0-9]+)&?")
_JSON = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))


@dataclasses.dataclass(frozen=True)
class Entry:
    key: str
    value: Any
    version: str | None  # None if a proxy drops the ETag
    ttl: float | None = None  # seconds until the key expires; None if it does not expire
    served_by: str | None = None
    stale_age: float | None = None  # the age in seconds (infinite if unknown) if served under `stale_if_error`

    @property
    def mod_index(self) -> int | None:
        """The log index of the key's last change. Use it as a fencing token, or with "if_index" in a transaction."""
        return int(self.version.partition("-")[0]) if self.version else None


@dataclasses.dataclass(frozen=True)
class Change:
    kind: str  # "write", "delete" or "expire"
    key: Any
    value: Any
    has_value: bool  # False for a deletion or expiry, with `keys_only`, or if the log entry was too large
    index: int
    since: str  # the position to resume from; resuming in mid-transaction repeats the whole transaction


class SoftBound(float):
    """A staleness bound that is dropped at a lazy replica (one that lags on purpose, for tests)."""


def encode(value: Any) -> bytes:
    return _JSON.encode(value).encode()


def text(value: str, name: str) -> str:
    if isinstance(value, str):
        return value
    raise TypeError(f"{name} must be a string, not {type(value).__name__}; keys of other types need txn()")


def number(value: float, name: str) -> float:
    if not isinstance(value, (numbers.Real, decimal.Decimal)):
        raise TypeError(f"{name} must be a number, not {value!r}")
    if value != value:  # noqa: PLR0124 (math.isnan fails for a huge integer)
        raise ValueError(f"{name} must be a number, not NaN")
    return value


def target_of(path: str, **query: Any) -> str:
    given = {name: "true" if value is True else value for name, value in query.items()
             if value is not None and value is not False}
    return f"{path}?{urllib.parse.urlencode(given, quote_via=urllib.parse.quote)}" if given else path


def _key(key: str) -> str:
    text(key, "a key").encode()  # rejects a lone surrogate before anything is sent
    return key


def version_of(key: str, expected: Entry | None) -> str:
    """Returns the `if_version` for a compare-and-set. Never returns None, which would skip the check."""
    if expected is None:
        return "0"
    if not isinstance(expected, Entry):
        raise TypeError(f"expected must be the Entry that read() returned, or None, not {type(expected).__name__}")
    if expected.key != key:
        raise ValueError(f"expected is an entry of the key {expected.key!r}, not of {key!r}")
    if expected.version is None:
        raise ValueError("expected has no version: a proxy removes the header ETag")
    return expected.version


def _continuation(page: dict[str, Any]) -> dict[str, Any]:
    """Returns the parameter that asks for the next page."""
    if "cursor" in page:  # a node sends a cursor if the page's last key is too long for a URL
        return {"cursor": page["cursor"]}
    last = page.get("next")
    return {"after": last} if isinstance(last, str) else {"after_json": encode(last)}


def _condition(if_version: str | int | None, if_absent: bool = False) -> dict[str, str]:
    if if_version is None:
        return {"If-None-Match": "*"} if if_absent else {}
    if if_absent:
        raise ValueError("give if_version or if_absent, not both")
    if not re.fullmatch(r"\*|[0-9]+(-[0-9a-f]{8})?", version := str(if_version)):
        raise ValueError(f'if_version must be the version of an entry or "*", not {if_version!r}')
    return {"If-None-Match": "*"} if version == "0" else {"If-Match": version if version == "*" else f'"{version}"'}


def _copy_of(default: Any) -> Any:
    """Deep-copies a list or dict. Returns other values unchanged, so that sentinels keep their identity."""
    return copy.deepcopy(default) if isinstance(default, list | dict) else default


def _with_milliseconds(operation: Sequence[Any]) -> Sequence[Any]:
    match operation:
        case ["set_ttl" | "set_ttl_if_none" as name, key, datetime.timedelta() as ttl]:
            return name, key, milliseconds(ttl, "ttl")
    return operation


def _version(reply: Reply) -> str | None:
    # A proxy that compresses makes the ETag weak.
    return reply.headers.get("etag").removeprefix("W/").strip('"') or None


def entry_of(key: str, reply: Reply) -> Entry | None:
    if not reply.found:
        return None
    ttl, node = reply.headers.get("tidemark-ttl-ms"), reply.headers.get("tidemark-served-by")
    seconds = int(ttl) / 1000 if ttl else None
    return Entry(key, reply.body, _version(reply), seconds, urllib.parse.unquote(node) or None, reply.stale_age)


def _stale_age(request: Request, reply: Reply) -> float | None:
    if request.key is not None:
        age = reply.headers.get("tidemark-stale")
        return None if not age else int(age) / 1000 if age.isdecimal() else math.inf
    is_stale = isinstance(reply.body, dict) and reply.body.get("stale")
    return reply.body.get("age_ms", math.inf) / 1000 if is_stale else None


def _may_be_stale(request: Request, session: Session) -> bool:
    """Whether the read could return stale data. False for a request for changes, which may lag but skips nothing."""
    bound = _BOUND.search(request.target)
    return bool(session.token) and not (bound and bound[1] == "0") and not request.target.startswith("/v1/changes")


def _linearizable(request: Request) -> Request:
    target = _BOUND.sub("", request.target).rstrip("?&")
    target += f"{'&' if '?' in target else '?'}max_staleness_ms=0"
    return dataclasses.replace(request, target=target, has_soft_bound=False)


def put_request(key: str, value: Any, ttl: Duration | None, if_version: str | int | None,
                if_absent: bool = False) -> Request:
    target = "" if ttl is None else f"?ttl_ms={milliseconds(ttl, 'ttl')}"
    return Request("PUT", target, encode(value), writes=True, condition=_condition(if_version, if_absent),
                   key=_key(key))


def delete_request(key: str, if_version: str | int | None) -> Request:
    return Request("DELETE", "", writes=True, condition=_condition(if_version), key=_key(key))


class Operations:
    def __init__(self, caller: Caller, max_staleness: Duration | None) -> None:
        self.caller = caller
        self.max_staleness = max_staleness
        self.stop = Stop()  # stops the watches and lock waits started since the client was last closed
        # Whether the last read in `_fetch_latest` returned stale data. If so, there is probably no leader, and later
        # reads do not wait for one.
        self._is_outage = False
        self.bound(None)

    def close(self) -> None:
        stop, self.stop = self.stop, Stop()
        stop.set()
        self.caller.close()

    def bound(self, seconds: Duration | None) -> int | None:
        seconds = self.max_staleness if seconds is None else seconds
        return None if seconds is None else milliseconds(seconds, "max_staleness")

    def write(self, request: Request, session: Session) -> Steps[Reply]:
        if not session._exchange:  # outside a web request, no response has to wait for this write
            return (yield from self.caller.call(request, session))
        with session._writing():
            return (yield from self.caller.call(request, session))

    def _fetch(self, request: Request, session: Session, stale_if_error: MaxAge) -> Steps[Reply]:
        max_age = max_age_seconds(stale_if_error)
        if session._exchange and session._exchange.is_outdated() and _may_be_stale(request, session):
            return self._fetch_latest(request, session, max_age)
        return self._fetch_with_token(request, session, max_age)

    def _fetch_latest(self, request: Request, session: Session, max_age: float | None) -> Steps[Reply]:
        """Reads linearizably, or with the session token if no leader is reachable.

        Used if the session's token may be outdated, as in a long-lived WebSocket.
        """
        if self._is_outage:
            reply = yield from self._fetch_with_token(request, session, max_age)
            if _stale_age(request, reply) is not None:
                return reply
            self._is_outage = False
        # Wait longer at a lazy (test) replica, so that tests do not depend on the machine's speed.
        seconds = max(_LEADER_WAIT_SECONDS, self.caller.timeout / 5 if self.caller.is_lazy else 0)
        with contextlib.suppress(Unavailable):
            # Limit the time with `within`, because a request timeout would count as a failure of the endpoint.
            return (yield from within(seconds, self.caller.call(_linearizable(request), session)))
        reply = yield from self._fetch_with_token(request, session, max_age)
        self._is_outage = _stale_age(request, reply) is not None
        return reply

    def _fetch_with_token(self, request: Request, session: Session, max_age: float | None) -> Steps[Reply]:
        return self.caller.call(request, session) if max_age is None else self._allow_stale(request, session, max_age)

    def _allow_stale(self, request: Request, session: Session, max_age: float) -> Steps[Reply]:
        option = f"stale_if_error_ms={'any' if max_age == math.inf else round(max_age * 1000)}"
        # Modify the request in place, because dataclasses.replace is too slow for this hot path.
        plain = request.target
        request.target += f"{'&' if '?' in plain else '?'}{option}"
        try:
            reply = yield from self.caller.call(request, session)
        finally:
            request.target = plain
        reply.stale_age = _stale_age(request, reply)
        if reply.stale_age is not None:
            session._mark_stale(reply.stale_age)
        return reply

    def read(self, key: str, max_staleness: Duration | None, session: Session,
             stale_if_error: MaxAge = None) -> Steps[Reply]:
        bound = self.bound(max_staleness)
        target = "" if bound is None else f"?max_staleness_ms={bound}"
        request = Request("GET", target, key=_key(key), has_soft_bound=isinstance(max_staleness, SoftBound))
        return self._fetch(request, session, stale_if_error)

    def get_many(self, keys: Iterable[str], max_staleness: Duration | None, session: Session,
                 stale_if_error: MaxAge) -> Steps[dict[str, Any]]:
        if isinstance(keys, str):
            raise TypeError("keys must be a list of strings, not one string")
        if not (listed := [text(key, "a key") for key in keys]):
            return {}
        target = target_of("/v1/batch-read", max_staleness_ms=self.bound(max_staleness))
        request = Request("POST", target, encode({"keys": listed}))
        page = (yield from self._fetch(request, session, stale_if_error)).body
        if not isinstance(page, dict) or "items" not in page:
            raise NoEffect("the answer to POST /v1/batch-read is not a node's")
        return {item["key"]: item["value"] for item in page["items"] if "value" in item}

    def put(self, key: str, value: Any, ttl: Duration | None, if_version: str | int | None, if_absent: bool,
            session: Session) -> Steps[Entry]:
        reply = yield from self.write(put_request(key, value, ttl, if_version, if_absent), session)
        return Entry(key, value, _version(reply), ttl.total_seconds() if isinstance(ttl, datetime.timedelta) else ttl)

    def delete(self, key: str, if_version: str | int | None, session: Session) -> Steps[bool]:
        return (yield from self.write(delete_request(key, if_version), session)).found

    def txn(self, operations: Iterable[Sequence[Any]], session: Session) -> Steps[list[list[Any]]]:
        request = Request("POST", "/v1/txn", encode({"txn": list(map(_with_milliseconds, operations))}), writes=True)
        return (yield from self.write(request, session)).body["txn"]

    def increment(self, key: str, by: int, ttl: Duration | None, session: Session) -> Steps[int]:
        if isinstance(by, bool) or not isinstance(by, int):
            raise TypeError(f"by must be an integer, not {type(by).__name__}")
        operations = [("add", _key(key), by)]
        if ttl is not None:
            operations.append(("set_ttl_if_none", key, milliseconds(ttl, "ttl")))
        return (yield from self._txn_with_ttl(operations, 1, session))[0][2]

    def expire(self, key: str, ttl: Duration, session: Session) -> Steps[bool]:
        result, = yield from self._txn_with_ttl([("set_ttl", _key(key), milliseconds(ttl, "ttl"))], 0, session)
        return len(result) > 2

    def _txn_with_ttl(self, operations: Iterable[Sequence[Any]], position: int,
                      session: Session) -> Steps[list[list[Any]]]:
        """Runs a transaction. An error about the TTL in `operations[position]` is reworded to match that of `put`."""
        try:
            return (yield from self.txn(operations, session))
        except NoEffect as error:
            if str(error).startswith(field := f"txn[{position}][2]:"):
                raise NoEffect("ttl_ms:" + str(error).removeprefix(field), error.problem) from None
            raise

    def take(self, key: str, default: Any, session: Session) -> Steps[Any]:
        result, = yield from self.txn([("delete", _key(key))], session)
        return result[2] if len(result) > 2 else default

    def update(self, key: str, function: Callable[[Any], Any], default: Any, ttl: Duration | None,
               session: Session) -> Steps[Any]:
        with session._writing():
            return (yield from self._update(key, function, default, ttl, session))

    def _update(self, key: str, function: Callable[[Any], Any], default: Any, ttl: Duration | None,
                session: Session) -> Steps[Any]:
        deadline, failures = time.monotonic() + self.caller.timeout, 0
        while True:
            # Read linearizably. With a stale value, `function` might raise an error before the conditional write could
            # detect the staleness.
            entry = entry_of(key, (yield from self.read(key, 0, session)))
            read_at = time.monotonic()
            # Copy `default`, so that a function that mutates its argument gets the same default on each attempt.
            old = entry.value if entry else _copy_of(default)
            value = function(old)
            if inspect.isawaitable(value):
                value = yield Await(value)
            if value is None:
                raise TypeError("the function of update() must return the new value; compare_and_set can store None")
            try:
                if ttl is None and entry and entry.ttl is not None:
                    yield from self._replace_keeping_ttl(entry, value, read_at + entry.ttl, session)
                else:
                    yield from self.put(key, value, ttl, version_of(key, entry), False, session)
                return value
            except ConditionFailed:
                if time.monotonic() >= deadline:
                    raise
            yield Pause(backoff(failures) / 5)
            failures += 1

    def _replace_keeping_ttl(self, entry: Entry, value: Any, expires_at: float, session: Session) -> Steps[None]:
        version = version_of(entry.key, entry)
        body = encode({"txn": [("if_index", entry.key, entry.mod_index), ("w_keep_ttl", entry.key, value)]})
        try:
            yield from self.write(Request("POST", "/v1/txn", body, writes=True, has_fallback=True), session)
        except (NoEffect, MayHaveHappened) as error:
            # The operation needs cluster level 5, and a value that fits into a transaction. Otherwise write the
            # remaining TTL again, which extends it a little.
            if error.reason not in ("level_too_low", "too_large") and error.status not in (400, 413):
                raise
            ttl = max(expires_at - time.monotonic(), 0.001)
            try:
                yield from self.put(entry.key, value, ttl, version, False, session)
            except NoEffect:
                if isinstance(error, MayHaveHappened):  # an earlier try, at another node, may have changed the key
                    raise error from None
                raise

    def delete_prefix(self, prefix: str, session: Session) -> Steps[int]:
        if not text(prefix, "prefix"):
            raise ValueError("the prefix is empty, which would delete all keys")
        with session._writing():
            deleted = yield from self._delete_pages(prefix, session)
        yield from self.caller.forget_deletions()
        return deleted

    def _delete_pages(self, prefix: str, session: Session) -> Steps[int]:
        scanner = Scanner(self, session, prefix, None, None, None, None, False, True, _PAGE_SIZE, 0)
        keys: list[str] = []
        deleted, size = 0, _PAGE_SIZE
        try:
            while True:
                while len(keys) < size and (entry := (yield from scanner.next())):
                    keys.append(entry.key)
                if not (batch := keys[:size]):
                    break
                try:
                    results = yield from self.txn([("delete", key) for key in batch], session)
                    deleted += sum(len(result) > 2 for result in results)
                except NoEffect as error:
                    # The reply contains the deleted values, so it may be too large. In that case, halve the batch.
                    if error.reason != "too_large" and error.status != 413:
                        raise
                    if len(batch) > 1:
                        size = len(batch) // 2
                        continue
                    deleted += yield from self.delete(batch[0], None, session)  # this reply lacks the value
                del keys[:len(batch)]
                size = min(size + size // 8 + 1, _PAGE_SIZE)
        except NoEffect as error:
            if deleted:
                text = f"only {deleted} keys were deleted: {cause_in(str(error))}"
                raise MayHaveHappened(text, error.problem) from error
            raise
        return deleted

    def describe(self, what: str) -> Steps[dict[str, Any]]:
        return (yield from self.caller.call(Request("GET", f"/v1/{what}"), Session())).body

    def page(self, path: str, session: Session, max_staleness: Duration | None, waits: float = 0,
             timeout: float = math.inf, stale_if_error: MaxAge = None, **query: Any) -> Steps[Reply]:
        target = target_of(path, max_staleness_ms=self.bound(max_staleness), **query)
        request = Request("GET", target, waits=waits, has_position=bool(query.get("since")), timeout=timeout,
                          has_soft_bound=isinstance(max_staleness, SoftBound))
        reply = yield from self._fetch(request, session, stale_if_error)
        if not isinstance(reply.body, dict) or "since" not in reply.body:
            raise NoEffect(f"the answer to GET {path} is not a node's")
        return reply

    def count(self, prefix: str, max_staleness: Duration | None, session: Session,
              stale_if_error: MaxAge) -> Steps[int]:
        total = 0
        after: dict[str, Any] = {}
        while True:
            page = (yield from self.page(
                "/v1/keys", session, max_staleness, stale_if_error=stale_if_error, prefix=text(prefix, "prefix"),
                count_only=True, **after)).body
            total += page["count"]
            if not page["more"]:
                return total
            after = _continuation(page)


class Scanner:
    """Iterates over a key range page by page."""

    def __init__(self, operations: Operations, session: Session, prefix: str | None, start: str | None, end: str | None,
                 after: str | None, limit: int | None, reverse: bool, keys_only: bool, page_size: int,
                 max_staleness: Duration | None, stale_if_error: MaxAge = None) -> None:
        for name, value in {"prefix": prefix, "start": start, "end": end, "after": after}.items():
            if value is not None:
                text(value, name)
        if limit is not None and number(limit, "limit") < 0:
            raise ValueError("limit must not be negative")
        page_size = int(page_size) if isinstance(page_size, str) and page_size.isdecimal() else page_size
        number(page_size, "page_size")
        if not prefix:
            prefix = "" if start is None and end is None else None
        self.since: str | None = None
        self.reply: Reply | None = None  # the reply for the latest page
        self._operations, self._session, self._max_staleness = operations, session, max_staleness
        self._max_age = max_age_seconds(stale_if_error)
        self._query: dict[str, Any] = {
            "prefix": prefix, "start": start, "end": end, "reverse": reverse, "keys_only": keys_only}
        self._after: dict[str, Any] = {"after": after}
        self._left, self._page_size, self._more = limit, page_size, limit != 0
        self._ready: collections.deque[Entry] = collections.deque()
        self._last: Any = None  # the last key that was received

    def _is_new(self, key: Any) -> bool:
        # Skip keys already received. A node resends some if the key at which the last page ended was deleted.
        if not isinstance(key, str) or not isinstance(self._last, str):
            return True
        return key < self._last if self._query["reverse"] else key > self._last

    def next_page(self) -> Steps[list[dict[str, Any]] | None]:
        """Returns the next page's items as the node has sent them, or None after the last page."""
        if not self._more:
            return None
        self.reply = yield from self._operations.page(
            "/v1/keys", self._session, self._max_staleness, stale_if_error=self._max_age, meta=True,
            limit=min(self._page_size, self._left or self._page_size), **self._query, **self._after)
        page = self.reply.body
        self.since = self.since or page["since"]
        if items := [item for item in page["items"] if self._is_new(item["key"])]:
            self._last = items[-1]["key"]
        if self._left is not None:
            self._left -= len(items)
        self._more = page["more"] and self._left != 0
        self._after = _continuation(page)
        return items

    def next(self) -> Steps[Entry | None]:
        while not self._ready and (items := (yield from self.next_page())) is not None:
            assert self.reply
            node, stale_age = self.reply.body.get("served_by"), self.reply.stale_age
            for item in items:
                ttl = item["ttl_ms"] / 1000 if "ttl_ms" in item else None
                version = f"{item['mod_index']}-{item['mod_stamp']}"
                self._ready.append(Entry(item["key"], item.get("value"), version, ttl, node, stale_age))
        return self._ready.popleft() if self._ready else None


class Watcher:
    """Iterates over changes by long polling, and tracks the position to resume from."""

    def __init__(self, operations: Operations, session: Session, prefix: str | None, key: str | None, since: str | None,
                 keys_only: bool, max_staleness: Duration | None) -> None:
        for name, value in {"prefix": prefix, "key": key}.items():
            if value is not None:
                text(value, name)
        # The position to resume from, after the changes that the caller has received.
        self.since = None if since is None else Token.parse(since).text
        self._asked = self.since  # the position from which to request the next page of changes
        self._operations, self._session, self._max_staleness = operations, session, max_staleness
        self._query: dict[str, Any] = {"prefix": prefix, "key": key, "keys_only": keys_only}
        self._ready: collections.deque[Change] = collections.deque()
        self._stop, self._client_stop = Stop(), operations.stop
        # Whether a node has answered. Until one has, an outage raises an error: the endpoints may be wrong.
        self._has_answer = False
        # After a cancelled poll, the next poll does not wait. Otherwise a caller who cancels each long poll would never
        # get a newer position, and the node would discard the changes after the old one.
        self._was_cancelled = False

    def close(self) -> None:
        self._stop.set()

    def begin(self) -> Steps[None]:
        return self._until_closed(self._begin())

    def next(self) -> Steps[Change | None]:
        """Returns the next change, or None once this watcher or its client is closed."""
        return self._until_closed(self._next())

    def _until_closed(self, steps: Steps[T]) -> Steps[T | None]:
        try:
            return (yield from self._client_stop.guard(self._stop.guard(steps)))
        except Stopped:
            return None

    def _begin(self) -> Steps[None]:
        # Get a starting position first. Otherwise a retried long poll would skip the changes since its first try.
        if self._asked is None:
            yield from self._poll(0)

    def _next(self) -> Steps[Change]:
        has_warned = False
        while not self._ready:
            try:
                yield from self._poll(POLL_SECONDS if self._has_answer and not self._was_cancelled else 0)
                has_warned = self._was_cancelled = False
            except GeneratorExit:
                self._was_cancelled = True
                raise
            except Unavailable as error:
                if not self._has_answer:
                    raise
                if not has_warned:
                    _log.warning("a watch waits for the cluster: %s", error)
                has_warned = True
                yield Pause(_RETRY_SECONDS)
        self.since = self._ready[0].since
        return self._ready.popleft()

    def _page(self, waits: int) -> Steps[Reply]:
        """Fetches a page of changes. Retries Compacted for a while if an unreachable endpoint may still have them."""
        deadline = math.inf
        while True:
            try:
                return (yield from self._operations.page(
                    "/v1/changes", self._session, self._max_staleness, waits, since=self._asked,
                    max_wait_ms=waits * 1000, meta=True, **self._query))
            except Compacted as error:
                deadline = min(deadline, time.monotonic() + self._operations.caller.timeout)
                if not error._is_partial or time.monotonic() >= deadline:
                    raise
            waits = 0
            yield Pause(_RETRY_SECONDS)

    def _poll(self, waits: int) -> Steps[None]:
        page = (yield from self._page(waits)).body
        changes, since = page["changes"], self._asked or page["since"]
        for one, following in zip(changes, [*changes[1:], None]):
            if following is None or following["index"] != one["index"]:
                since = one["since"]
            self._ready.append(Change(one["kind"], one["key"], one.get("value"), "value" in one, one["index"], since))
        self._asked, self._has_answer = page["since"], True
        if not changes:
            self.since = self._asked
