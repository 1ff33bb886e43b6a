"""An in-memory copy of a key prefix. It serves a read only if it provably has all that the session has seen."""

import concurrent.futures
import contextlib
import functools
import logging
import marshal
import math
import threading
import time
from collections.abc import Callable
from typing import Any

from ._errors import Compacted, Error, HistoryLost, Unavailable
from ._messages import Reply
from ._operations import Operations, Scanner, SoftBound, number, text
from ._pace import Pace
from ._session import Session, Token
from ._steps import Pause, PerProcess, Steps, T, Wait, may_start_threads, run
from ._waiting import Stop, Stopped

_log = logging.getLogger("tidemark")
_CATCH_UP_SECONDS = 0.05  # how long a read waits for the copy to catch up before it asks a node
_LATE_POLLS = 8  # warn that the staleness bound is too short once this many polls in a row end too late for it
_OUTAGE_SECONDS = 1  # a poll unanswered this long (twice the longest default election timeout) means an outage


def _now() -> tuple[float, float]:
    # Use both clocks: the monotonic clock may pause during suspend, and the wall clock may be set back.
    return time.monotonic(), time.time()


def _keep(value: Any) -> bytes | None:
    """Serializes a value, so that each reader can get a private copy. Returns None if that fails."""
    try:
        return marshal.dumps(value)
    except ValueError:  # marshal cannot serialize the Decimal that represents a very long integer
        return None


class _Items:
    """A snapshot of the mirrored keys, sorted once and shared by calls of `items`."""

    def __init__(self, values: dict[str, Any]) -> None:
        self._values = dict(values)

    @functools.cached_property
    def _prepared(self) -> tuple[dict[str, Any], list[str]]:
        """Returns the items, and the keys of the lists and dicts. Those stay serialized: each caller needs its own."""
        items, mutable = {key: self._values[key] for key in sorted(self._values)}, []
        for key, kept in items.items():
            if kept[0] & 0x7F in b"[{":  # marshal's codes for a list and a dict, without its flag for references
                mutable.append(key)
            else:
                items[key] = marshal.loads(kept)
        return items, mutable

    def for_caller(self) -> dict[str, Any]:
        shared, mutable = self._prepared
        items = shared.copy()
        items.update(zip(mutable, map(marshal.loads, map(shared.__getitem__, mutable))))
        return items


class _Copy:
    """The mirrored data: one scan plus the later changes, all from the same log history."""

    def __init__(self, values: dict[str, bytes | None], position: Token) -> None:
        self.values = values  # serialized values; None if the value is unavailable
        self._items: _Items | None = None
        self.position = position
        # For each cluster and leader term (`Token.line`), the highest log index that the copy is known to include.
        self.proven = {position.line: position.at}
        self.fresh_at: tuple[float, float] | None = None  # the copy includes all writes before this time

    def covers(self, token: Token) -> bool:
        return token.at <= self.proven.get(token.line, 0)

    def items(self) -> _Items | None:
        if self._items is None and None not in self.values.values():
            self._items = _Items(self.values)
        return self._items

    def apply(self, page: dict[str, Any], since: Token, fresh_at: tuple[float, float]) -> None:
        position = Token.parse(page["since"])
        # Drop this page of changes if another poll has advanced the copy meanwhile, and the two positions are from
        # different leader terms. They may then belong to different log histories.
        if since != self.position and position.line != self.position.line:
            return
        for change in page["changes"]:
            if change["index"] <= self.position.at:
                continue
            self._items = None
            if change["kind"] == "write":
                self.values[change["key"]] = _keep(change["value"]) if "value" in change else None
            else:
                self.values.pop(change["key"], None)
        if position.line != self.position.line or position.at > self.position.at:
            self.position = position
            self.proven[position.line] = position.at
        if page["complete"]:
            self.fresh_at = max(fresh_at, self.fresh_at or fresh_at)

    def learn(self, reply: Reply) -> None:
        """Records which of the request's session tokens the copy includes.

        The node has confirmed that these tokens are in the same log history as `reply.token`.
        """
        reach = self.proven.get(reply.token.line, 0) if reply.token else 0
        for token in reply.judged:
            if token.at <= reach and not self.covers(token):
                self.proven[token.line] = token.at


class _Local:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.copy: _Copy | None = None
        self.is_followed = False
        # The future that reads wait for if the copy is behind their session. It completes when the next extra poll for
        # changes has ended.
        self.next_catch_up: concurrent.futures.Future[None] | None = None
        self.is_catching_up = False
        self.catches_up_slowly = False  # if true, reads do not wait for a catch-up poll
        self.is_cut_off = False  # whether the last poll failed because no node was available


class Follower:
    """The core of a mirror, for sync and async clients. A thread in each process keeps the in-memory copy current."""

    def __init__(self, operations: Operations, prefix: str, max_staleness: float) -> None:
        self.hits = self.stale_hits = self.misses = 0
        self._stop = Stop()
        self._operations, self._prefix, self._bound = operations, text(prefix, "prefix"), max_staleness
        self._pace = Pace(max_staleness)
        self._late_polls, self._has_warned_of_bound = 0, False
        self._locals = PerProcess(_Local)

    @property
    def closed(self) -> bool:
        return self._stop.is_set

    @property
    def _forwards_all(self) -> bool:
        """Whether all reads bypass the copy, which would hide the deliberate lag of a lazy (test) replica."""
        return self._operations.caller.is_lazy

    def close(self) -> None:
        self._stop.set()

    def start(self) -> _Local:
        local = self._locals.get()
        with local.lock:
            if not local.is_followed and not self.closed and may_start_threads():
                threading.Thread(target=self._follow, args=(local,), name="tidemark-mirror", daemon=True).start()
                local.is_followed = True
        return local

    def get(self, key: str, default: Any, session: Session, is_user: bool, max_age: float | None) -> Steps[Any]:
        if not text(key, "a key").startswith(self._prefix):
            raise ValueError(f"the key {key!r} lacks the mirror's prefix {self._prefix!r}")
        known = yield from self._recall(session, max_age, lambda copy: copy.values.get(key, b""))
        if known is not None:
            return marshal.loads(known) if known else default
        reply = yield from self._operations.read(key, self._bound_for(is_user), session, max_age)
        self._learn(reply)
        return reply.body if reply.found else default

    def items(self, session: Session, is_user: bool, max_age: float | None) -> Steps[dict[str, Any]]:
        known = yield from self._recall(session, max_age, _Copy.items)
        if known is not None:
            return known.for_caller()
        scanner = self._scanner(session, self._bound_for(is_user), max_age)
        items: dict[str, Any] = {}
        while (page := (yield from scanner.next_page())) is not None:
            assert scanner.reply
            self._learn(scanner.reply)
            items.update((item["key"], item.get("value")) for item in page)
        return items

    def wait(self, timeout: float, session: Session) -> Steps[bool]:
        local, deadline = self.start(), time.monotonic() + number(timeout, "timeout")
        while True:
            if not self.closed and (self._forwards_all or not local.is_followed):
                return True  # this process keeps no copy, so there is nothing to wait for
            with local.lock:
                copy = self._fresh(local)
                # Do not wait for a token whose index is below the copy's. If it is from another term, waiting cannot
                # help: only a read at a node can validate it.
                if copy and all(copy.covers(one) or one.at < copy.position.at for one in session._held()):
                    return True
            if self.closed or time.monotonic() >= deadline:
                return False
            yield Pause(0.005)

    def _bound_for(self, is_user: bool) -> float:
        return SoftBound(self._bound) if is_user else self._bound

    def _fresh(self, local: _Local) -> _Copy | None:
        return local.copy if self._age(local.copy) < self._bound else None

    def _age(self, copy: _Copy | None) -> float:
        """Returns the copy's age in seconds, or infinity if the copy is unusable or not yet consistent."""
        if self.closed or self._forwards_all or copy is None or copy.fresh_at is None:
            return math.inf
        return max(now - then for now, then in zip(_now(), copy.fresh_at))

    def _recall(self, session: Session, max_age: float | None, look: Callable[[_Copy], T | None]) -> Steps[T | None]:
        # Do not answer from memory if the session's past writes are unknown, as when it has no token and is not "new".
        is_unsure, held, local = session._is_unsure(), session._held(), self.start()
        found = None
        if not is_unsure and (held or session._is_new):
            if caught_up := self._catch_up_if_behind(local, held):
                yield Wait(caught_up, _CATCH_UP_SECONDS)
            found = self._answer(local, session, held, max_age, look)
            if found is None and max_age:
                yield from self._renew_if_stale(local, max_age)
                found = self._answer(local, session, held, max_age, look)
        if found is None:
            with local.lock:
                self.misses += 1
        return found

    def _answer(self, local: _Local, session: Session, held: list[Token], max_age: float | None,
                look: Callable[[_Copy], T | None]) -> T | None:
        with local.lock:
            copy = local.copy
            age = self._age(copy)
            is_usable = age < self._bound or (local.is_cut_off and age < (max_age or 0))
            if not copy or not is_usable or not all(map(copy.covers, held)) or (found := look(copy)) is None:
                return None
            session._advance(held, copy.position)
            self.hits += 1
            if age >= self._bound:
                self.stale_hits += 1
                session._mark_stale(age)
            return found

    def _renew_if_stale(self, local: _Local, max_age: float) -> Steps[None]:
        """Polls once if the copy is stale but no outage is known, since this process may just have been paused."""
        copy = local.copy
        if copy and not local.is_cut_off and self._bound <= self._age(copy) < max_age:
            with contextlib.suppress(Error):
                session = Session(copy.position.text)
                yield from self._poll(local, copy, session, self._pace.node_bound, 0, _OUTAGE_SECONDS)

    def _catch_up_if_behind(self, local: _Local, held: list[Token]) -> concurrent.futures.Future[None] | None:
        """Requests an extra poll if the copy is fresh but behind the session. Returns a future to wait for, or None.

        The regular long poll does not return for writes to other prefixes.
        """
        with local.lock:
            copy = local.copy
            if not held or not copy or held[-1].at <= copy.position.at or not self._fresh(local):
                return None
            if not local.is_catching_up:
                threading.Thread(target=self._catch_up, args=(local,), name="tidemark-catch-up", daemon=True).start()
                local.is_catching_up = True
            local.next_catch_up = local.next_catch_up or concurrent.futures.Future()
            return None if local.catches_up_slowly else local.next_catch_up

    def _catch_up(self, local: _Local) -> None:
        while True:
            with local.lock:
                copy, done, local.next_catch_up = local.copy, local.next_catch_up, None
                if done is None:
                    local.is_catching_up = False
                    return
            began = time.monotonic()
            # A linearizable poll catches up with all waiting reads. It avoids sending their session tokens, of which
            # one may be forged.
            with contextlib.suppress(Error, Stopped):  # the `_follow` thread handles errors
                if copy:
                    run(self._stop.guard(self._poll(local, copy, Session(), 0, 0)))
            local.catches_up_slowly = time.monotonic() - began > _CATCH_UP_SECONDS
            done.set_result(None)

    def _learn(self, reply: Reply) -> None:
        local = self._locals.get()
        with local.lock:
            if local.copy:
                local.copy.learn(reply)

    def _scanner(self, session: Session, bound: float, max_age: float | None = None) -> Scanner:
        return Scanner(self._operations, session, self._prefix, None, None, None, None, False, False, 1000, bound,
                       max_age)

    def _follow(self, local: _Local) -> None:
        session, has_warned = Session(), False
        while not self.closed and not self._forwards_all:
            try:
                if local.copy is None:
                    session = Session()
                    local.copy = run(self._stop.guard(self._load(session)))
                run(self._stop.guard(self._poll_in_pace(local, local.copy, session)))
                has_warned = False
            except Stopped:
                break
            except (Compacted, HistoryLost):
                local.copy = None
                time.sleep(0.05)
            except Error as error:
                if not has_warned and not self.closed:
                    _log.warning("the mirror of %r falls behind: %s", self._prefix, error)
                has_warned = True
                time.sleep(0.5)
        local.copy = None

    def _poll_in_pace(self, local: _Local, copy: _Copy, session: Session) -> Steps[None]:
        # After the initial scan, the copy may be inconsistent until one poll completes. So that poll must not wait for
        # new changes.
        waits, began, age = self._pace.wait if copy.fresh_at else 0, time.monotonic(), self._age(copy)
        page = yield from self._poll(local, copy, session, self._pace.node_bound, waits)
        took = time.monotonic() - began
        self._pace.note(page["complete"], took - waits)
        self._late_polls = self._late_polls + 1 if age + took >= self._bound else 0
        if self._late_polls >= _LATE_POLLS and not self._has_warned_of_bound:
            self._has_warned_of_bound = True
            _log.warning("the mirror of %r cannot stay within %g s, so reads go to a node: raise its max_staleness",
                         self._prefix, self._bound)

    def _load(self, session: Session) -> Steps[_Copy]:
        scanner = self._scanner(session, self._pace.node_bound)
        values: dict[str, bytes | None] = {}
        # Stop scanning if a lazy replica (one that lags on purpose) has answered. The request for the next page would
        # force it to catch up.
        while (page := (yield from scanner.next_page())) is not None and not self._forwards_all:
            values.update((item["key"], _keep(item.get("value"))) for item in page)
        return _Copy(values, Token.parse(scanner.since or ""))

    def _poll(self, local: _Local, copy: _Copy, session: Session, bound: float, waits: float,
              timeout: float = math.inf) -> Steps[dict[str, Any]]:
        since, (monotonic, wall) = copy.position, _now()
        try:
            reply = yield from self._operations.page(
                "/v1/changes", session, bound, waits, timeout, prefix=self._prefix, since=since.text,
                max_wait_ms=round(waits * 1000))
        except Error as error:
            # A rejected request, for example with a revoked access token, does not count as an outage.
            local.is_cut_off = isinstance(error, Unavailable)
            raise
        with local.lock:
            local.is_cut_off = False
            copy.apply(reply.body, since, (monotonic - bound, wall - bound))
        return reply.body
