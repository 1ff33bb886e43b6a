"""Runs the client's logic, written as generators that yield what they wait for, in a thread or in asyncio."""

import asyncio
import concurrent.futures
import contextlib
import os
import select
import socket
import sys
import time
from collections.abc import Awaitable, Callable, Generator, Sequence
from typing import Any, Generic, NamedTuple, TypeVar

T = TypeVar("T")


class SocketWait(NamedTuple):
    """A request to wait for sockets. The result is whether `sock` or one of `other_sockets` became ready in time."""

    sock: socket.socket
    for_writing: bool
    seconds: float
    other_sockets: Sequence[tuple[socket.socket, bool]] = ()


class Pause(NamedTuple):
    seconds: float


class FutureWait(NamedTuple):
    """A request to wait until the future is done or `seconds` have passed."""

    future: concurrent.futures.Future
    seconds: float


class Await(NamedTuple):
    """A request to await an application's awaitable and return its result. Works only under asyncio."""

    awaitable: Awaitable[Any]


Steps = Generator[SocketWait | Pause | FutureWait | Await, Any, T]


def poll_sockets(sock: socket.socket, for_writing: bool, seconds: float,
                 other_sockets: Sequence[tuple[socket.socket, bool]] = ()) -> bool:
    if not hasattr(select, "poll"):  # on Windows
        for_writing_by_socket = dict([(sock, for_writing), *other_sockets])
        return any(select.select(
            [candidate for candidate in for_writing_by_socket if not for_writing_by_socket[candidate]],
            [candidate for candidate in for_writing_by_socket if for_writing_by_socket[candidate]],
            list(for_writing_by_socket), seconds))
    # Use poll: select fails on high descriptors, and epoll needs a descriptor of its own.
    poll = select.poll()
    poll.register(sock, select.POLLOUT if for_writing else select.POLLIN)
    for other, other_for_writing in other_sockets:
        poll.register(other, select.POLLOUT if other_for_writing else select.POLLIN)
    return bool(poll.poll(seconds * 1000))


class Task(Generic[T]):
    """A generator that runs concurrently with others. It waits only for sockets and futures; its owner times it out."""

    __slots__ = ("_steps", "result", "wait_ends_at", "waiting_for")
    result: T
    waiting_for: SocketWait | Pause | FutureWait | Await | None  # None once the task has finished

    def __init__(self, steps: Steps[T]) -> None:
        self._steps = steps
        self.resume(None)

    def resume(self, step_result: bool | None) -> None:
        try:
            self.waiting_for = self._steps.send(step_result)
        except StopIteration as stop:
            self.waiting_for, self.result = None, stop.value
        if isinstance(self.waiting_for, FutureWait):
            self.wait_ends_at = time.monotonic() + self.waiting_for.seconds

    def poll(self) -> bool:
        """Resumes the task if its wait is over, and returns whether it did."""
        step = self.waiting_for
        if isinstance(step, SocketWait):
            can_resume = poll_sockets(step.sock, step.for_writing, 0)
        else:
            can_resume = isinstance(step, FutureWait) and (step.future.done() or time.monotonic() >= self.wait_ends_at)
        if can_resume:
            self.resume(True)
        return can_resume

    def time_out(self) -> None:
        while self.waiting_for:
            self.resume(False)

    def close(self) -> None:
        self._steps.close()


def wait_for_any_task(tasks: Sequence[Task], seconds: float) -> SocketWait | Pause | FutureWait:
    """Returns a wait that ends when one of the tasks can resume, or earlier."""
    seconds = max(seconds, 0)
    if len(tasks) == 1 and isinstance(step := tasks[0].waiting_for, FutureWait):
        return FutureWait(step.future, min(seconds, max(tasks[0].wait_ends_at - time.monotonic(), 0)))
    sockets = [(task.waiting_for.sock, task.waiting_for.for_writing)
               for task in tasks if isinstance(task.waiting_for, SocketWait)]
    if len(sockets) < len(tasks):
        seconds = min(seconds, 0.002)  # a thread cannot wait for a future and a socket at once
    return SocketWait(*sockets[0], seconds, sockets[1:]) if sockets else Pause(seconds)


def run(steps: Steps[T]) -> T:
    step_result: Any = None
    try:
        while True:
            step = steps.send(step_result)
            if isinstance(step, SocketWait):
                step_result = poll_sockets(*step)
            elif isinstance(step, Pause):
                time.sleep(step.seconds)
            elif isinstance(step, FutureWait):
                with contextlib.suppress(concurrent.futures.TimeoutError):
                    step.future.result(step.seconds)
            else:
                raise TypeError("an async function needs AsyncClient")
    except StopIteration as stop:
        return stop.value
    finally:
        steps.close()


async def _await_sockets(step: SocketWait) -> bool:
    loop = asyncio.get_running_loop()
    ready = loop.create_future()

    def finish(result: bool) -> None:
        if not ready.done():
            ready.set_result(result)

    descriptors = [(step.sock.fileno(), step.for_writing)]
    for sock, for_writing in step.other_sockets:
        descriptors.append((sock.fileno(), for_writing))
    for descriptor, for_writing in descriptors:
        (loop.add_writer if for_writing else loop.add_reader)(descriptor, finish, True)
    timer = loop.call_later(step.seconds, finish, False)
    try:
        return await ready
    finally:
        timer.cancel()
        for descriptor, for_writing in descriptors:
            (loop.remove_writer if for_writing else loop.remove_reader)(descriptor)


async def _await_future(step: FutureWait) -> None:
    loop, done = asyncio.get_running_loop(), asyncio.Event()

    def wake(_: object) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(done.set)

    step.future.add_done_callback(wake)
    timer = loop.call_later(step.seconds, done.set)
    try:
        await done.wait()
    finally:
        timer.cancel()


async def run_async(steps: Steps[T]) -> T:
    step_result: Any = None
    try:
        while True:
            step = steps.send(step_result)
            if isinstance(step, SocketWait):
                step_result = await _await_sockets(step)
            elif isinstance(step, Pause):
                await asyncio.sleep(step.seconds)
            elif isinstance(step, FutureWait):
                await _await_future(step)
            else:
                step_result = await step.awaitable
    except StopIteration as stop:
        return stop.value
    finally:
        steps.close()


def may_start_threads() -> bool:
    """Whether threads may be started. False in uWSGI's master process, where a thread could hang the workers, because
    uWSGI forks without running Python's fork hooks.
    """
    uwsgi = sys.modules.get("uwsgi")
    return not (uwsgi and hasattr(uwsgi, "worker_id")) or bool(uwsgi.worker_id() or uwsgi.mule_id())


class PerProcess(Generic[T]):
    """A value that is recreated after a fork. Checks the pid, because servers in C skip Python's fork hooks."""

    def __init__(self, factory: Callable[[], T]) -> None:
        self._factory = factory
        self._values_by_pid: dict[int, T] = {}

    def get(self) -> T:
        pid = os.getpid()
        if pid not in self._values_by_pid:
            self._values_by_pid.setdefault(pid, self._factory())
            for other_pid in set(self._values_by_pid) - {pid}:
                with contextlib.suppress(KeyError):
                    del self._values_by_pid[other_pid]
        return self._values_by_pid[pid]
