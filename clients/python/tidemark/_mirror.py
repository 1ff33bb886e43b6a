"""A prefix in the memory of this process, which answers a session only if it provably covers it."""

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

from ._calls import Reply
from ._errors import Compacted, Error, HistoryLost, Unavailable
from ._operations import Operations, Scanner, SoftBound, text
from ._pace import Pace
from ._session import Session, Token
from ._steps import Pause, PerProcess, Steps, T, Wait, may_start_threads, run
from ._waiting import Stop, Stopped

_log = logging.getLogger("tidemark")
_CATCH_UP_SECONDS = 0.05  # how long a read that is ahead of the copy waits before it asks a node
_LATE_POLLS = 8  # in a row, after which the bound counts as too short
_OUTAGE_SECONDS = 1  # without an answer. This is more than two election timeouts of a node with the defaults


def _now() -> tuple[float, float]:
    # The first clock may stand still while the machine is suspended, and the second may be set back.
    return time.monotonic(), time.time()


def _keep(value: Any) -> bytes | None:
    """Each caller gets a value of its own from these bytes, so that none changes another's."""
    try:
        return marshal.dumps(value)
    except ValueError:  # an integer that is too long for int
        return None


class _Items:
    """One state of the copy, prepared once for all calls of `items`."""

    def __init__(self, values: dict[str, Any]) -> None:
        self._values = dict(values)

    @functools.cached_property
    def _prepared(self) -> tuple[dict[str, Any], bytes]:
        items = {key: marshal.loads(self._values[key]) for key in sorted(self._values)}
        return items, marshal.dumps({key: value for key, value in items.items() if isinstance(value, list | dict)})

    def for_caller(self) -> dict[str, Any]:
        items, mutable = self._prepared
        return items | marshal.loads(mutable)


class _Copy:
    """One scan and the changes after it. All of it belongs to one history."""

    def __init__(self, values: dict[str, bytes | None], position: Token) -> None:
        self.values = values  # None: it came without its value
        self._items: _Items | None = None
        self.position = position
        self.proven = {position.line: position.at}  # tokens of these lines, up to these indexes, are part of the copy
        self.fresh_at: tuple[float, float] | None = None  # it has all writes from before this time

    def covers(self, token: Token) -> bool:
        return token.at <= self.proven.get(token.line, 0)

    def items(self) -> _Items | None:
        if self._items is None and None not in self.values.values():
            self._items = _Items(self.values)
        return self._items

    def apply(self, page: dict[str, Any], since: Token, fresh_at: tuple[float, float]) -> None:
        position = Token.parse(page["since"])
        # Another request has moved the copy meanwhile. Only within one line are both known to be of one history.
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
        """A node has found the session's tokens in the history of its own token, which may be that of the copy."""
        reach = self.proven.get(reply.token.line, 0) if reply.token else 0
        for token in reply.judged:
            if token.at <= reach and not self.covers(token):
                self.proven[token.line] = token.at


class _Local:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.copy: _Copy | None = None
        self.is_followed = False
        self.next_catch_up: concurrent.futures.Future[None] | None = None  # which reads wait for; it is not sent yet
        self.is_catching_up = False
        self.catches_up_slowly = False  # so waiting for it is useless
        self.is_cut_off = False  # the last attempt to renew the copy has found no node that could


class Follower:
    """The part of a mirror that is the same for threads and asyncio. A thread in each process keeps the copy."""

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
        """At a lazy replica, a copy would show the writes that a token lacks, and advance that token past them."""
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
        while entry := (yield from scanner.next()):
            if not items and scanner.reply:
                self._learn(scanner.reply)
            items[entry.key] = entry.value
        if scanner.reply:
            self._learn(scanner.reply)
        return items

    def wait(self, timeout: float, session: Session) -> Steps[bool]:
        local, deadline = self.start(), time.monotonic() + timeout
        while True:
            if not self.closed and (self._forwards_all or not local.is_followed):
                return True  # this process gets no copy
            with local.lock:
                copy = self._fresh(local)
                # A token of another line is not waited for: only a read can have it judged.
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
        """Is infinite unless the copy is a state that the cluster has had."""
        if self.closed or self._forwards_all or copy is None or copy.fresh_at is None:
            return math.inf
        return max(now - then for now, then in zip(_now(), copy.fresh_at))

    def _recall(self, session: Session, max_age: float | None, look: Callable[[_Copy], T | None]) -> Steps[T | None]:
        # A session without a token may have lost it, so nothing is known to cover it.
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
        """An old copy does not prove an outage: this process may have been paused."""
        copy = local.copy
        if copy and not local.is_cut_off and self._bound <= self._age(copy) < max_age:
            with contextlib.suppress(Error):
                session = Session(copy.position.text)
                yield from self._poll(local, copy, session, self._pace.node_bound, 0, _OUTAGE_SECONDS)

    def _catch_up_if_behind(self, local: _Local, held: list[Token]) -> concurrent.futures.Future[None] | None:
        """A long poll does not end for a write to another prefix, so a second request passes such writes."""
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
            # Linearizable, so it covers all waiting reads without their tokens, of which one may be forged.
            with contextlib.suppress(Error, Stopped):  # the thread that follows the changes deals with errors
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
        # The pages show several states. A complete reply covers the session of the scan, and so its last page.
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
        # The token of a second page would make a lazy replica catch up.
        while (entry := (yield from scanner.next())) and not self._forwards_all:
            values[entry.key] = _keep(entry.value)
        return _Copy(values, Token.parse(scanner.since or ""))

    def _poll(self, local: _Local, copy: _Copy, session: Session, bound: float, waits: float,
              timeout: float = math.inf) -> Steps[dict[str, Any]]:
        since, (monotonic, wall) = copy.position, _now()
        try:
            reply = yield from self._operations.page(
                "/v1/changes", session, bound, waits, timeout, prefix=self._prefix, since=since.text,
                max_wait_ms=round(waits * 1000))
        except Error as error:
            # A refusal, such as that of a revoked access token, is no outage.
            local.is_cut_off = isinstance(error, Unavailable)
            raise
        with local.lock:
            local.is_cut_off = False
            copy.apply(reply.body, since, (monotonic - bound, wall - bound))
        return reply.body
