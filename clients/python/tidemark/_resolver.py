"""Looks up a host name in a thread, because getaddrinfo has no timeout."""

import concurrent.futures
import contextlib
import socket
import threading
import time
from typing import Any

from ._steps import PerProcess, Steps, Wait, may_start_threads

_Lookup = concurrent.futures.Future[list[Any] | Exception]


class Resolver:
    def __init__(self, host: str, port: int) -> None:
        self._host, self._port = host, port
        # All calls share the lookup that is under way, so a name server that hangs takes only one thread.
        self._pending = PerProcess(dict[str, _Lookup])
        self._literal = None
        with contextlib.suppress(OSError, UnicodeError):
            self._literal = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)

    def addresses(self, deadline: float) -> Steps[list[Any]]:
        if self._literal:
            return self._literal
        own = _Lookup()
        lookup = self._pending.get().setdefault(self._host, own)
        if lookup is own:
            self._start(own)
        yield Wait(lookup, deadline - time.monotonic())
        if not lookup.done():
            raise TimeoutError("the name server does not answer")
        if isinstance(result := lookup.result(), Exception):
            raise result
        return result

    def _start(self, lookup: _Lookup) -> None:
        with contextlib.suppress(RuntimeError):  # Python 3.12 starts no thread during the exit
            if may_start_threads():
                threading.Thread(target=self._look_up, args=(lookup,), name="tidemark-dns", daemon=True).start()
                return
        self._look_up(lookup)

    def _look_up(self, lookup: _Lookup) -> None:
        result: list[Any] | Exception
        try:
            result = socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            result = error
        finally:
            self._pending.get().clear()
        lookup.set_result(result)
