"""All logic is written once, as generators that yield what they wait for. A thread or asyncio does the waiting."""

import asyncio
import concurrent.futures
import contextlib
import os
import select
import socket
import sys
import time
from collections.abc import Awaitable, Callable, Generator
from typing import Any, Generic, NamedTuple, TypeVar

T = TypeVar("T")


class Ready(NamedTuple):
    """Is answered with whether the socket became ready in time."""

    sock: socket.socket
    to_write: bool
    seconds: float


class Pause(NamedTuple):
    seconds: float


class Wait(NamedTuple):
    """Ends when the future is done or the time is over."""

    future: concurrent.futures.Future
    seconds: float


class Await(NamedTuple):
    """Is answered with the result of the application's awaitable. Only asyncio can do that."""

    awaitable: Awaitable[Any]


Steps = Generator[Ready | Pause | Wait | Await, Any, T]


def is_ready(sock: socket.socket, to_write: bool, seconds: float) -> bool:
    if not hasattr(select, "poll"):  # on Windows
        return any(select.select([] if to_write else [sock], [sock] if to_write else [], [sock], seconds))
    # Unlike select, poll takes any descriptor, and unlike epoll it needs none of its own.
    poll = select.poll()
    poll.register(sock, select.POLLOUT if to_write else select.POLLIN)
    return bool(poll.poll(seconds * 1000))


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

    descriptor = step.sock.fileno()
    (loop.add_writer if step.to_write else loop.add_reader)(descriptor, finish, True)
    timer = loop.call_later(step.seconds, finish, False)
    try:
        return await ready
    finally:
        timer.cancel()
        (loop.remove_writer if step.to_write else loop.remove_reader)(descriptor)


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
    """uWSGI imports the application, and then forks without Python's hooks. A busy thread would hang the workers."""
    uwsgi = sys.modules.get("uwsgi")
    return not (uwsgi and hasattr(uwsgi, "worker_id")) or bool(uwsgi.worker_id() or uwsgi.mule_id())


class PerProcess(Generic[T]):
    """A value that the child of a fork makes anew. It goes by the process id, because servers in C skip the hooks."""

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
