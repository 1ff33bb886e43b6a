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


class Ready(NamedTuple):
    """A request to wait for sockets. The result is whether `sock` or one of `others` became ready in time."""

    sock: socket.socket
    to_write: bool
    seconds: float
    others: Sequence[tuple[socket.socket, bool]] = ()


class Pause(NamedTuple):
    seconds: float


class Wait(NamedTuple):
    """A request to wait until the future is done or `seconds` have passed."""

    future: concurrent.futures.Future
    seconds: float


class Await(NamedTuple):
    """A request to await an application's awaitable and return its result. Works only under asyncio."""

    awaitable: Awaitable[Any]


Steps = Generator[Ready | Pause | Wait | Await, Any, T]


def is_ready(sock: socket.socket, to_write: bool, seconds: float,
             others: Sequence[tuple[socket.socket, bool]] = ()) -> bool:
    if not hasattr(select, "poll"):  # on Windows
        writes = dict([(sock, to_write), *others])
        return any(select.select([one for one in writes if not writes[one]], [one for one in writes if writes[one]],
                                 list(writes), seconds))
    # Use poll: select fails on high descriptors, and epoll needs a descriptor of its own.
    poll = select.poll()
    poll.register(sock, select.POLLOUT if to_write else select.POLLIN)
    for other, other_writes in others:
        poll.register(other, select.POLLOUT if other_writes else select.POLLIN)
    return bool(poll.poll(seconds * 1000))


class Task(Generic[T]):
    """A generator that runs concurrently with others. It waits only for sockets and futures; its owner times it out."""

    __slots__ = ("_steps", "result", "step", "wait_ends_at")
    result: T
    step: Ready | Pause | Wait | Await | None  # what the task is waiting for; None once it has finished

    def __init__(self, steps: Steps[T]) -> None:
        self._steps = steps
        self.advance(None)

    def advance(self, answer: bool | None) -> None:
        try:
            self.step = self._steps.send(answer)
        except StopIteration as end:
            self.step, self.result = None, end.value
        if isinstance(self.step, Wait):
            self.wait_ends_at = time.monotonic() + self.step.seconds

    def poll(self) -> bool:
        """Resumes the task if its wait is over, and returns whether it did."""
        step = self.step
        if isinstance(step, Ready):
            can_go_on = is_ready(step.sock, step.to_write, 0)
        else:
            can_go_on = isinstance(step, Wait) and (step.future.done() or time.monotonic() >= self.wait_ends_at)
        if can_go_on:
            self.advance(True)
        return can_go_on

    def expire(self) -> None:
        while self.step:
            self.advance(False)

    def close(self) -> None:
        self._steps.close()


def any_of(tasks: Sequence[Task], seconds: float) -> Ready | Pause | Wait:
    """Returns a wait that ends when one of the tasks can resume, or earlier."""
    seconds = max(seconds, 0)
    if len(tasks) == 1 and isinstance(step := tasks[0].step, Wait):
        return Wait(step.future, min(seconds, max(tasks[0].wait_ends_at - time.monotonic(), 0)))
    sockets = [(task.step.sock, task.step.to_write) for task in tasks if isinstance(task.step, Ready)]
    if len(sockets) < len(tasks):
        seconds = min(seconds, 0.002)  # a thread cannot wait for a future and a socket at once
    return Ready(*sockets[0], seconds, sockets[1:]) if sockets else Pause(seconds)


def run(steps: Steps[T]) -> T:
    answer: Any = None
    try:
        while True:
            step = steps.send(answer)
            if isinstance(step, Ready):
                answer = is_ready(*step)
            elif isinstance(step, Pause):
                time.sleep(step.seconds)
            elif isinstance(step, Wait):
                with contextlib.suppress(concurrent.futures.TimeoutError):
                    step.future.result(step.seconds)
            else:
                raise TypeError("an async function needs AsyncClient")
    except StopIteration as end:
        return end.value
    finally:
        steps.close()


async def _becomes_ready(step: Ready) -> bool:
    loop = asyncio.get_running_loop()
    ready = loop.create_future()

    def finish(result: bool) -> None:
        if not ready.done():
            ready.set_result(result)

    descriptors = [(step.sock.fileno(), step.to_write)]
    for sock, to_write in step.others:
        descriptors.append((sock.fileno(), to_write))
    for descriptor, to_write in descriptors:
        (loop.add_writer if to_write else loop.add_reader)(descriptor, finish, True)
    timer = loop.call_later(step.seconds, finish, False)
    try:
        return await ready
    finally:
        timer.cancel()
        for descriptor, to_write in descriptors:
            (loop.remove_writer if to_write else loop.remove_reader)(descriptor)


async def _becomes_done(step: Wait) -> None:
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
    answer: Any = None
    try:
        while True:
            step = steps.send(answer)
            if isinstance(step, Ready):
                answer = await _becomes_ready(step)
            elif isinstance(step, Pause):
                await asyncio.sleep(step.seconds)
            elif isinstance(step, Wait):
                await _becomes_done(step)
            else:
                answer = await step.awaitable
    except StopIteration as end:
        return end.value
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

    def __init__(self, make: Callable[[], T]) -> None:
        self._make = make
        self._values: dict[int, T] = {}

    def get(self) -> T:
        pid = os.getpid()
        if pid not in self._values:
            self._values.setdefault(pid, self._make())
            for other in set(self._values) - {pid}:
                with contextlib.suppress(KeyError):
                    del self._values[other]
        return self._values[pid]
