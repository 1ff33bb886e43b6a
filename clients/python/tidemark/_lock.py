"""Implements a lock as a key with a TTL (docs/locks.md). A thread renews and releases it, even under asyncio."""

import atexit
import collections
import concurrent.futures
import contextlib
import dataclasses
import logging
import math
import os
import secrets
import socket
import sys
import threading
import time
import weakref
from collections.abc import Callable, Sequence
from typing import Any

from ._calls import Duration, milliseconds
from ._errors import (
    Compacted,
    ConditionFailed,
    Error,
    HistoryLost,
    LockLost,
    LockTimeout,
    MayHaveHappened,
    NoEffect,
    Unavailable,
)
from ._messages import Reply, Request
from ._operations import (
    POLL_SECONDS,
    Entry,
    Operations,
    delete_request,
    entry_of,
    put_request,
    target_of,
    text,
)
from ._session import Session
from ._steps import Pause, PerProcess, Steps, Wait, run
from ._waiting import Semaphore, Stop, Stopped

_log = logging.getLogger("tidemark")
_TRUSTED_SHARE = 0.9  # fraction of the TTL to rely on, because the local clock may run slower than the leader's
# A renewal changes the lock's version, which makes a transaction under the lock retry. The next renewal waits for that
# retry, until this fraction of the TTL has passed.
_YIELDING_SHARE = 2 / 3
_RETRY_SECONDS = 0.05
_MAX_STALENESS = 1  # staleness bound in seconds when polling for a lock's release
_GRACE_SECONDS = 3  # time allowed for the final read after a wait times out, and for lock releases at exit
_LATE_ATTEMPTS = 3
_OUTAGE = (Unavailable, MayHaveHappened)

_releases = PerProcess(set[concurrent.futures.Future[None]])  # the lock releases in progress
atexit.register(lambda: concurrent.futures.wait(_releases.get().copy(), _GRACE_SECONDS))


def _now() -> float:
    # Unlike time.monotonic() on Linux and macOS, these clocks keep running while the machine is suspended.
    clock = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
    return time.monotonic() if clock is None else time.clock_gettime(clock)


def _deadline(timeout: Duration | None) -> float:
    return math.inf if timeout is None else _now() + milliseconds(timeout, "timeout") / 1000


class _Queue:
    """Queues a client's waiters for one lock. Only the first contacts the cluster, so they do not all race for it."""

    def __init__(self) -> None:
        self.turn = Semaphore(1)
        # Whether the cluster has answered yet. Until then, an outage raises an error, as the endpoints may be wrong.
        self.has_answer = False
        self.outage: Error | None = None  # the error that prevented the cluster's first answer


class Locks:
    """State shared by all locks of one client."""

    def __init__(self) -> None:
        self.queues: weakref.WeakValueDictionary[str, _Queue] = weakref.WeakValueDictionary()
        # (key, value) pairs of locks that this client may have left behind. Its waiters may delete them.
        self.abandoned: collections.deque[tuple[str, str]] = collections.deque(maxlen=1000)


class Lease:
    """One acquisition of a lock. Shared by the blocking client and the asyncio client."""

    def __init__(self, operations: Operations, locks: Locks, name: str, ttl: Duration) -> None:
        self.name, self.fencing_token, self.mod_index = text(name, "a lock's name"), 0, 0
        self._operations, self._ttl = operations, milliseconds(ttl, "ttl") / 1000
        if self._ttl < 0.1:
            raise ValueError("the ttl of a lock must be at least 0.1 seconds")
        self._locks, self._pid = locks, os.getpid()
        self._has_thread = False
        self._value = f"{socket.gethostname()}:{self._pid}:{secrets.token_hex(12)}"
        self._session = Session()
        self._version: str | None = None  # the lock key's version as last seen; None if the key was not ours
        self._in_doubt = False  # whether a write with an unknown outcome may have changed the key's version
        self._sent_at = 0.0  # when the last successful acquisition or renewal was sent
        self._loss: str | None = None  # why the lock may have been lost
        self._stop = Stop()  # stops the renewals
        self._ended: concurrent.futures.Future[None] = concurrent.futures.Future()
        self._released: concurrent.futures.Future[None] = concurrent.futures.Future()
        self._watchers: set[concurrent.futures.Future[None]] = set()
        self._overtaken_txns: set[object] = set()

    @property
    def lost(self) -> bool:
        if not self._stop.is_set and _now() >= self._trusted_until():
            self._lose("it was not renewed in time")
        return self._loss is not None or os.getpid() != self._pid

    def check(self) -> None:
        if os.getpid() != self._pid:
            raise LockLost(f"the lock {self.name!r} belongs to the parent of this process")
        if self.lost or self._stop.is_set:
            self.raise_if_it_was_lost()
            raise LockLost(f"the lock {self.name!r} has been released")

    def raise_if_it_was_lost(self) -> None:
        if self._loss:
            raise LockLost(f"the lock {self.name!r} may have been lost: {self._loss}")

    def wait_lost(self, timeout: Duration | None) -> Steps[bool]:
        """Waits for the lock's loss or release. Checks the clock itself, because the renewal thread may hang."""
        deadline = _deadline(timeout)
        while True:
            woken: concurrent.futures.Future[None] = concurrent.futures.Future()
            self._watchers.add(woken)
            try:
                if self.lost or self._stop.is_set or _now() >= deadline:
                    return self.lost
                # Wait at most a second at a time, because timers pause while the machine is suspended.
                yield Wait(woken, min(min(deadline, self._trusted_until()) - _now(), 1))
            finally:
                self._watchers.discard(woken)

    def txn(self, operations: list[Sequence[Any]], session: Session) -> Steps[list[list[Any]]]:
        with session._writing():
            return (yield from self._guarded_txn(operations, session))

    def _guarded_txn(self, operations: list[Sequence[Any]], session: Session) -> Steps[list[list[Any]]]:
        index, call, deadline = self.mod_index, object(), time.monotonic() + self._operations.caller.timeout
        try:
            while time.monotonic() < deadline:
                self.check()
                guard = "if_index", self.name, index
                try:
                    return (yield from self._operations.txn([*operations, guard], session))[:-1]
                except ConditionFailed:
                    used, index = index, (yield from self._own_mod_index())
                    if index == used:
                        raise  # the lock's version is unchanged, so one of the caller's own conditions failed
                self._overtaken_txns.add(call)
        finally:
            self._overtaken_txns.discard(call)
        raise Unavailable(f"the cluster answers too slowly for the ttl of the lock {self.name!r}")

    def _own_mod_index(self) -> Steps[int]:
        """Reads the lock key's version from the cluster, because a renewal's reply may be late or lost."""
        entry = yield from self._read(self._session, math.inf, is_urgent=False)
        index = entry.mod_index if entry and entry.value == self._value else None
        if not index and not self._stop.is_set:
            self._lose("its key was changed or deleted")
        self.check()
        assert index
        return index

    def acquire(self, timeout: Duration | None, session: Session) -> Steps[None]:
        """Acquires the lock. Call `release` even after an error or cancellation, since the key may exist."""
        try:
            yield from self._operations.stop.guard(self._acquire(_deadline(timeout), session))
        except Stopped:
            raise NoEffect(f"the client was closed while it waited for the lock {self.name!r}") from None
        finally:
            if self._version or self._in_doubt:
                threading.Thread(target=self._keep, name="tidemark-lock", daemon=True).start()
                self._has_thread = True

    def release(self) -> Steps[None]:
        """Releases the lock. The renewal thread deletes the key, so cancelling this call only stops the wait."""
        if os.getpid() != self._pid:
            return  # the lock belongs to the parent of this fork
        was_lost = self.lost
        self._stop.set()
        if self._has_thread:
            _releases.get().add(self._released)
            self._released.add_done_callback(_releases.get().discard)
        self._ended.set_result(None)
        self._wake_watchers()
        try:
            if self._has_thread and self.fencing_token and not was_lost and not sys.is_finalizing():
                yield Wait(self._released, self._operations.caller.timeout)
        finally:
            if self._version or self._in_doubt:
                self._locks.abandoned.append((self.name, self._value))

    def _trusted_until(self) -> float:
        return self._sent_at + self._ttl * _TRUSTED_SHARE if self.fencing_token else math.inf

    def _lose(self, why: str) -> None:
        self._loss = self._loss or why
        self._wake_watchers()

    def _wake_watchers(self) -> None:
        with contextlib.suppress(KeyError):
            while True:
                self._watchers.pop().set_result(None)

    def _acquire(self, deadline: float, session: Session) -> Steps[None]:
        queue = self._locks.queues.setdefault(self.name, _Queue())
        if _now() >= deadline:
            yield from self._attempt(deadline, session)
        elif (yield from self._take_turn(queue, deadline)):
            try:
                yield from self._contend(queue, deadline, session)
            finally:
                queue.turn.release()
        # If the lock is not acquired by now, the timeout has passed. Raise LockTimeout only if a fresh read shows that
        # the lock is held. If it is free, try again.
        for _ in range(_LATE_ATTEMPTS):
            if self.fencing_token:
                return
            if not (yield from self._is_free(Session(), _now() + _GRACE_SECONDS)):
                raise self._timeout()
            yield from self._attempt(deadline, session)
        if not self.fencing_token:
            raise Unavailable(f"the cluster answers too slowly for the ttl of the lock {self.name!r}")

    def _timeout(self) -> LockTimeout:
        return LockTimeout(f"the lock {self.name!r} could not be acquired in time: another client holds it")

    def _take_turn(self, queue: _Queue, deadline: float) -> Steps[bool]:
        if queue.turn.try_acquire():
            queue.has_answer = False
            return True
        earlier_outage = queue.outage
        if not (yield from queue.turn.acquire(time.monotonic() + deadline - _now())):
            return False
        if (outage := queue.outage) and outage is not earlier_outage and not queue.has_answer:
            queue.turn.release()
            raise Unavailable(f"no node has answered a request for the lock {self.name!r}", outage.problem) from outage
        return True

    def _contend(self, queue: _Queue, deadline: float, session: Session) -> Steps[None]:
        """Tries to acquire the lock until it succeeds or the deadline passes."""
        may_be_free = True
        while not self.fencing_token and _now() < deadline:
            try:
                if may_be_free or (yield from self._becomes_free(deadline)):
                    yield from self._attempt(deadline, session)
                    queue.has_answer = True
            except _OUTAGE as error:
                if not queue.has_answer:
                    queue.outage = error
                    raise
            may_be_free = False

    def _attempt(self, deadline: float, session: Session) -> Steps[None]:
        sent_at = _now()
        try:
            # Use the caller's session, so that its later reads see the previous lock holder's writes.
            reply = yield from self._write(put_request(self.name, self._value, self._ttl, 0), session)
        except ConditionFailed:
            may_be_ours = self._in_doubt or self.name in dict(self._locks.abandoned.copy())
            if _now() >= deadline and not may_be_ours:
                raise self._timeout() from None
            return
        # A retried write may have succeeded long ago. Accept the lock only if over half of its TTL remains.
        if _now() < sent_at + self._ttl / 2:
            self._session = Session(reply.token.text if reply.token else None)
            self._sent_at, self.fencing_token = sent_at, reply.body["commit_index"]

    def _is_free(self, session: Session, deadline: float) -> Steps[bool]:
        """Returns whether the lock is free, after deleting its key if this client left the key behind."""
        if not (yield from self._look(session, deadline)):
            return True
        if not self._version:
            return False
        yield from self._delete(session)
        return True

    def _becomes_free(self, deadline: float) -> Steps[bool]:
        """Waits for the lock to become free. Returns False on timeout, or if a release may have been missed."""
        session = Session()

        def changes(since: str | None, max_staleness: float, waits: float) -> Steps[Reply]:
            return self._operations.page(
                "/v1/changes", session, max_staleness, waits, max(deadline - _now() - waits, 1), key=self.name,
                since=since, keys_only=True, max_wait_ms=math.ceil(waits * 1000))

        try:
            # Get the watch position before reading the key, so that no release is missed in between.
            page = (yield from changes(None, 0, 0)).body
            if (yield from self._is_free(session, max(deadline, _now() + 1))):
                return True
            while (left := deadline - _now()) > 0:
                page = (yield from changes(page["since"], _MAX_STALENESS, min(left, POLL_SECONDS))).body
                if page["changes"] and page["changes"][-1]["kind"] != "write":
                    return True
        except (Unavailable, MayHaveHappened, Compacted, HistoryLost):
            yield Pause(_RETRY_SECONDS)
        return False

    def _look(self, session: Session, deadline: float) -> Steps[bool]:
        """Returns whether the lock's key exists, and records its version if the key is ours to renew or delete."""
        entry = yield from self._read(session, deadline, is_urgent=bool(self.fencing_token))
        # Treat a key left by this client's earlier acquisitions as ours only while acquiring. Later, renewing such a
        # key would hide that the lock was lost.
        ours = [(self.name, self._value), *(() if self.fencing_token else self._locks.abandoned.copy())]
        self._version = entry.version if entry and (self.name, entry.value) in ours else None
        return entry is not None

    def _read(self, session: Session, deadline: float, is_urgent: bool) -> Steps[Entry | None]:
        def get(target: str, key: str | None = None) -> Steps[Reply]:
            request = Request("GET", target, key=key, timeout=deadline - _now(), is_urgent=is_urgent)
            return self._operations.caller.call(request, session)

        entry = entry_of(self.name, (yield from get("?max_staleness_ms=0", self.name)))
        if entry is None or entry.version:
            return entry
        # A proxy has dropped the ETag. A scan has the version in its body.
        page = yield from get(target_of("/v1/keys", prefix=self.name, limit=1, meta=True, max_staleness_ms=0))
        return next((Entry(self.name, item["value"], str(item["mod_index"]))
                     for item in page.body["items"] if item["key"] == self.name), None)

    def _write(self, request: Request, session: Session) -> Steps[Reply]:
        was_in_doubt, self._in_doubt = self._in_doubt, True
        try:
            reply = yield from self._operations.write(request, session)
        except NoEffect:
            self._in_doubt = was_in_doubt
            raise
        self._in_doubt = False
        self._version = str(reply.body["commit_index"]) if request.method == "PUT" else None
        self.mod_index = int(self._version or self.mod_index)
        return reply

    def _write_if_ours(self, request: Callable[[str], Request], session: Session, deadline: float) -> Steps[bool]:
        while True:
            if self._version:
                try:
                    bounded = dataclasses.replace(request(self._version), timeout=deadline - _now(), is_urgent=True)
                    return (yield from self._write(bounded, session)).found
                except ConditionFailed:
                    self._version = None
                except MayHaveHappened as error:
                    if str(error.reason).startswith(("token_", "outcome_forgotten")):
                        yield from self._look(session, deadline)  # raises HistoryLost if a retry met another cluster
                    raise
            if self._in_doubt:
                yield from self._look(session, deadline)
            if not self._version:
                return False

    def _delete(self, session: Session) -> Steps[bool]:
        deadline = _now() + max(self._ttl, 1)
        return self._write_if_ours(lambda version: delete_request(self.name, version), session, deadline)

    def _clean_up(self) -> Steps[bool]:
        """Deletes the lock's key if it is ours, and returns whether it was."""
        was_ours = yield from self._delete(self._session)
        if was_ours or self.fencing_token:
            return was_ours
        # The write that creates the key may still be in flight. Cancel that write, and delete again.
        yield from self._operations.caller.forget_writes(math.inf)
        return (yield from self._delete(self._session))

    def _keep(self) -> None:
        try:
            if self.fencing_token:
                with contextlib.suppress(Stopped):
                    run(self._stop.guard(self._renew()))
            # Wait for `release` before deleting the key. Even if the lock may be lost, the key should keep other
            # clients out for as long as possible.
            self._ended.result()
            if not run(self._clean_up()) and _now() < self._trusted_until():
                self._lose("its key was changed or deleted")
        except HistoryLost as error:
            self._lose(str(error))
        except Error as error:
            _log.warning("the lock %r could not be released, so it will expire: %s", self.name, error)
        finally:
            self._released.set_result(None)

    def _renew(self) -> Steps[None]:
        while True:
            yield Wait(self._ended, self._sent_at + self._ttl / 3 - _now())
            while self._overtaken_txns and _now() < self._sent_at + self._ttl * _YIELDING_SHARE:
                yield Wait(self._ended, self._ttl / 30)
            sent_at = _now()
            if self.lost or self._stop.is_set:
                return
            try:
                if (yield from self._write_if_ours(
                        lambda version: put_request(self.name, self._value, self._ttl, version), self._session,
                        self._trusted_until())):
                    self._sent_at = sent_at
                else:
                    self._lose("its key was changed or deleted")
            except HistoryLost as error:
                self._lose(str(error))
            except Error as error:
                _log.warning("the lock %r could not be renewed: %s", self.name, error)
                yield Wait(self._ended, self._ttl / 10)
