"""Lets a test move the clock of a client in another process, so that a timeout expires only when the test wants.

The size of a file is the number of milliseconds that were skipped. A client follows that file with `follow`, with
clients/testing/child_clock.js, or with client_cli/testing/test_clock.cc.
"""

import os
import pathlib
import threading
import time

CLOCKED_CLIENT = "client_cli/testing/client_cli"


class ChildClock:
    def __init__(self, folder: pathlib.Path, slowdown: int = 1) -> None:
        """Start the client with `env`. Only a client in C++ can be slowed down."""
        self._file, self._lock = folder / "clock", threading.Lock()
        self._file.touch()
        self.env = {**os.environ, "TEST_CLOCK_FILE": str(self._file), "TEST_CLOCK_SLOWDOWN": str(slowdown)}

    def skip(self, seconds: int) -> None:
        """A client that sleeps notices the new time when the client wakes up for its next timer."""
        with self._lock:
            os.truncate(self._file, self._file.stat().st_size + seconds * 1000)


def follow() -> None:
    file = os.environ["TEST_CLOCK_FILE"]
    for name in "monotonic", "clock_gettime":
        real = getattr(time, name)
        setattr(time, name, lambda *clock, real=real: real(*clock) + os.stat(file).st_size / 1000)
