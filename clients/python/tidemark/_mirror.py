"""A prefix in the memory of this process, which answers a session only if it provably covers it."""

import json
import logging
import threading
import time
from collections.abc import Callable
from typing import Any

from ._calls import Reply
from ._errors import Compacted, Error, HistoryLost
from ._operations import Operations, Scanner, text
from ._session import Session, Token
from ._steps import Pause, PerProcess, Steps, T, run
from ._waiting import Stop, Stopped

_log = logging.getLogger("tidemark")


def _now() -> tuple[float, float]:
    # The first clock may stand still while the machine is suspended, and the second may be set back.
    return time.monotonic(), time.time()


def _keep(value: Any) -> str | None:
    try:
        return json.dumps(value)
    except TypeError:  # an integer that is too long for int
        return None


class _Copy:
    """One scan and the changes after it. All of it belongs to one history."""

    def __init__(self, values: dict[str, str | None], position: Token) -> None:
        self.values = values  # as JSON, so that no caller changes another's. None: it came without its value
        self.position = position
        self.proven = {position.line: position.at}  # tokens of these lines, up to these indexes, are part of the copy
        self.asked_at: tuple[float, float] | None = None  # for the last complete reply

    def covers(self, token: Token) -> bool:
        return token.at <= self.proven.get(token.line, 0)

    def apply(self, page: dict[str, Any], asked_at: tuple[float, float]) -> None:
        position = Token.parse(page["since"])
        for change in page["changes"]:
            if change["kind"] == "write":
                self.values[change["key"]] = _keep(change["value"]) if "value" in change else None
            else:
                self.values.pop(change["key"], None)
        self.position = position
        self.proven[position.line] = position.at
        if page["complete"]:
            self.asked_at = asked_at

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


class Follower:
    """The part of a mirror that is the same for threads and asyncio. A thread in each process keeps the copy."""

    def __init__(self, operations: Operations, prefix: str, max_staleness: float) -> None:
        self.hits = self.misses = 0
        self._stop = Stop()
        self._operations, self._prefix, self._bound = operations, text(prefix, "prefix"), max_staleness
        # The node's own bound, and how long a poll waits. A copy gets as old as one bound and two polls.
        self._quarter = int(max_staleness * 250) / 1000
        self._locals = PerProcess(_Local)

    @property
    def closed(self) -> bool:
        return self._stop.is_set

    def close(self) -> None:
        self._stop.set()

    def start(self) -> _Local:
        local = self._locals.get()
        with local.lock:
            if not local.is_followed and not self.closed:
                threading.Thread(target=self._follow, args=(local,), name="tidemark-mirror", daemon=True).start()
                local.is_followed = True
        return local

    def get(self, key: str, default: Any, session: Session) -> Steps[Any]:
        if not text(key, "a key").startswith(self._prefix):
            raise ValueError(f"the key {key!r} lacks the mirror's prefix {self._prefix!r}")
        known = self._recall(session, lambda values: values.get(key, ""))
        if known is not None:
            return json.loads(known) if known else default
        reply = yield from self._operations.read(key, self._bound, session)
        self._learn(reply)
        return reply.body if reply.found else default

    def items(self, session: Session) -> Steps[dict[str, Any]]:
        known: Any = self._recall(session, lambda values: None if None in values.values() else dict(values))
        if known is not None:
            return {key: json.loads(known[key]) for key in sorted(known)}
        scanner = self._scanner(session, self._bound)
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
            with local.lock:
                copy = self._fresh(local)
                # A token of another line is not waited for: only a read can have it judged.
                if copy and all(copy.covers(one) or one.at < copy.position.at for one in session._held()):
                    return True
            if self.closed or time.monotonic() >= deadline:
                return False
            yield Pause(0.005)

    def _fresh(self, local: _Local) -> _Copy | None:
        copy = local.copy
        if self.closed or copy is None or copy.asked_at is None:
            return None
        age = max(now - then for now, then in zip(_now(), copy.asked_at)) + self._quarter
        return copy if age < self._bound else None

    def _recall(self, session: Session, look: Callable[[dict[str, str | None]], T | None]) -> T | None:
        # A session without a token may have lost it, so nothing is known to cover it.
        is_unsure, held, local = session._is_unsure(), session._held(), self.start()
        is_known = not is_unsure and (held or session._is_new)
        with local.lock:
            copy = self._fresh(local)
            if copy and is_known and all(map(copy.covers, held)) and (found := look(copy.values)) is not None:
                session._advance(held, copy.position)
                self.hits += 1
                return found
            self.misses += 1
            return None

    def _learn(self, reply: Reply) -> None:
        local = self._locals.get()
        with local.lock:
            if local.copy:
                local.copy.learn(reply)

    def _scanner(self, session: Session, bound: float) -> Scanner:
        return Scanner(self._operations, session, self._prefix, None, None, None, None, False, False, 1000, bound)

    def _follow(self, local: _Local) -> None:
        session, has_warned = Session(), False
        while not self.closed:
            try:
                if local.copy is None:
                    session = Session()
                    local.copy = run(self._stop.guard(self._load(session)))
                run(self._stop.guard(self._poll(local, local.copy, session)))
                has_warned = False
            except Stopped:
                break
            except (Compacted, HistoryLost):
                local.copy = None
                time.sleep(0.05)
            except Error as error:
                if not has_warned and not self.closed:
                    _log.warning("the mirror of %r falls behind, so reads go to the nodes: %s", self._prefix, error)
                has_warned = True
                time.sleep(0.5)
        local.copy = None

    def _load(self, session: Session) -> Steps[_Copy]:
        scanner = self._scanner(session, self._quarter)
        values: dict[str, str | None] = {}
        while entry := (yield from scanner.next()):
            values[entry.key] = _keep(entry.value)
        return _Copy(values, Token.parse(scanner.since or ""))

    def _poll(self, local: _Local, copy: _Copy, session: Session) -> Steps[None]:
        # The pages show several states. A complete reply covers the session of the scan, and so its last page.
        waits, asked_at = min(self._quarter, 5) if copy.asked_at else 0, _now()
        reply = yield from self._operations.page(
            "/v1/changes", session, self._quarter, waits, prefix=self._prefix, since=copy.position.text,
            max_wait_ms=round(waits * 1000))
        with local.lock:
            copy.apply(reply.body, asked_at)
