"""Synchronization primitives that work across threads, event loops and greenlets."""

import collections
import concurrent.futures
import contextlib
import socket
import threading
import time
from typing import Any

from ._errors import Unavailable
from ._steps import FutureWait, PerProcess, SocketWait, Steps, T

# The locks here are reentrant, because a signal handler or the garbage collector may end a call at any point.


class Semaphore:
    """Serves its waiters in the order of their arrival."""

    def __init__(self, permits: int) -> None:
        self._lock = threading.RLock()
        self._free_permits = permits
        self._waiters: collections.deque[concurrent.futures.Future[None]] = collections.deque()

    def try_acquire(self) -> bool:
        with self._lock:
            if not self._free_permits:
                return False
            self._free_permits -= 1
            return True

    def acquire(self, deadline: float) -> Steps[bool]:
        """Waits for a permit until `deadline`. Returns whether one was acquired."""
        with self._lock:
            if self.try_acquire():
                return True
            waiter: concurrent.futures.Future[None] = concurrent.futures.Future()
            self._waiters.append(waiter)
        # A waiter that can no longer be cancelled has been given a permit.
        try:
            yield FutureWait(waiter, min(deadline - time.monotonic(), threading.TIMEOUT_MAX / 2))
        except BaseException:
            if not waiter.cancel():
                self.release()
            raise
        return not waiter.cancel()

    def release(self) -> None:
        with self._lock:
            while self._waiters:
                if (waiter := self._waiters.popleft()).set_running_or_notify_cancel():
                    break
            else:
                self._free_permits += 1
                return
        waiter.set_result(None)


def with_timeout(seconds: float, steps: Steps[T]) -> Steps[T]:
    """Runs `steps`, but cancels them and raises Unavailable after `seconds`."""
    deadline = time.monotonic() + seconds
    step_result: Any = None
    with contextlib.closing(steps):
        while (remaining := deadline - time.monotonic()) > 0:
            try:
                step: Any = steps.send(step_result)
            except StopIteration as stop:
                return stop.value
            step_result = yield step._replace(seconds=min(step.seconds, remaining))
        # Closing `steps` would look like the application's cancellation, which counts against the endpoint.
        steps.throw(error := Unavailable(f"no node has answered within {seconds:g} seconds"))
    raise error


class Cancelled(Exception):
    """Raised when a `Canceller` cancels a call."""


class Canceller:
    """Cancels the calls wrapped in `guard`, even while they are blocked in a long poll."""

    def __init__(self) -> None:
        self.is_cancelled = False
        # The child of a fork must not shut down the sockets of its parent.
        self._blocked_sockets = PerProcess(lambda: (threading.RLock(), set[socket.socket]()))

    def cancel(self) -> None:
        self.is_cancelled = True
        lock, sockets = self._blocked_sockets.get()
        with lock:
            for sock in list(sockets):
                with contextlib.suppress(OSError):
                    sock.shutdown(socket.SHUT_RDWR)

    def guard(self, steps: Steps[T]) -> Steps[T]:
        lock, sockets = self._blocked_sockets.get()
        step_result: Any = None
        with contextlib.closing(steps):
            while not self.is_cancelled:
                try:
                    step = steps.send(step_result)
                except StopIteration as stop:
                    return stop.value
                awaited_sockets = {step.sock} if isinstance(step, SocketWait) else set()
                with lock:
                    sockets |= awaited_sockets
                try:
                    step_result = None if self.is_cancelled else (yield step)
                finally:
                    # Unregister the socket, since it may now return to the pool and serve another call.
                    with lock:
                        sockets -= awaited_sockets
        raise Cancelled
