"""Runs guard.sh, which cleans up when this process ends."""

import contextlib
import os
import pathlib
import subprocess
from typing import IO

_GUARD_SCRIPT = pathlib.Path(__file__).absolute().with_name("guard.sh")
_guard_pipes: set[IO[bytes]] = set()


def _close_pipes() -> None:
    """A forked child must not keep its parent's clusters alive."""
    while _guard_pipes:
        _guard_pipes.pop().close()


os.register_at_fork(after_in_child=_close_pipes)


class Guard:
    def __init__(self, *arguments: str | os.PathLike[str], stdout: IO[bytes] | int = subprocess.DEVNULL,
                 stderr: IO[bytes] | int = subprocess.DEVNULL) -> None:
        # A node would take its flags from the user's variables.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("TIDEMARK_")}
        # In a session of its own, the guard survives a SIGKILL for the test's process group.
        self.process = subprocess.Popen(["/bin/sh", _GUARD_SCRIPT, *arguments], stdin=subprocess.PIPE, stdout=stdout,
                                        stderr=stderr, bufsize=0, env=environment, start_new_session=True)
        assert self.process.stdin
        self.pipe = self.process.stdin
        _guard_pipes.add(self.pipe)

    def close(self) -> None:
        """Returns when the guard has cleaned up. Does nothing in a forked child."""
        if self.pipe.closed:
            return
        _guard_pipes.discard(self.pipe)
        with self.pipe, contextlib.suppress(BrokenPipeError):
            if self.process.poll() is None:
                self.pipe.write(b"\n")
        self.process.wait()
