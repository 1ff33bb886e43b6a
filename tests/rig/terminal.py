"""Types at programs on a pseudo-terminal."""

import contextlib
import os
import pathlib
import pty
import re
import select
import signal
import subprocess
import termios
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from loopback import TIMEOUT


def read_until(descriptor: int, pattern: str, wait: Callable[[int], object] = lambda _: None) -> str:
    """Reads a terminal or a pipe until the new text has a match. Calls `wait` before each read."""
    shown = b""
    while not re.search(pattern, text := shown.decode(errors="replace")):
        wait(descriptor)
        more = _read(descriptor, shown)
        assert more, f"the output has ended without {pattern!r}: {text!r}"
        shown += more
    return text


def _read(descriptor: int, shown: bytes) -> bytes:
    assert select.select([descriptor], [], [], TIMEOUT)[0], f"no more output after {shown!r}"
    try:
        return os.read(descriptor, 65536)
    except OSError:  # the program has closed the terminal
        return b""


def _restore_interrupt() -> None:
    """A test that was started in the background ignores SIGINT, and its programs would too."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class Terminal(contextlib.ExitStack):
    """A `process` on a terminal of its own. Both end with the `with` statement.

    `size` has rows and columns. Only a `controlling` terminal turns Ctrl-C and Ctrl-Z into signals. The options are
    those of Popen, and may redirect a stream.
    """

    def __init__(self, command: Sequence[Any], *, size: tuple[int, int] = (0, 0), controlling: bool = False,
                 **options: Any) -> None:
        super().__init__()
        self.descriptor, device = pty.openpty()
        termios.tcsetwinsize(device, size)
        self.initial_modes = self.modes()
        options = {"stdin": device, "stdout": device, "stderr": device, **options}
        if controlling:
            command, options["preexec_fn"] = ["setsid", "--ctty", *command], _restore_interrupt
        self.process = self.enter_context(subprocess.Popen(command, **options))
        os.close(device)
        self.callback(os.close, self.descriptor)  # hangs up, which ends an interactive shell
        self.callback(self.process.terminate)

    def modes(self) -> list[Any]:
        return termios.tcgetattr(self.descriptor)

    def press(self, keys: str | bytes) -> None:
        os.write(self.descriptor, keys.encode() if isinstance(keys, str) else keys)

    def until(self, pattern: str) -> str:
        return read_until(self.descriptor, pattern)

    def until_closed(self) -> str:
        shown = b""
        while more := _read(self.descriptor, shown):
            shown += more
        return shown.decode(errors="replace")


class Shell(Terminal):
    """An interactive bash. `prompt` is its own or the client's, and `status` is that of its last command."""

    _PROMPT = re.compile(r"(?:<status (\d+)>\$ |n\d @\d+> )\Z")

    def __init__(self, folder: pathlib.Path, env: Mapping[str, str]) -> None:
        super().__init__(["bash", "--norc", "--noediting", "-i"], size=(50, 1000), controlling=True, cwd=folder,
                         env={**env, "HISTFILE": "", "TERM": "dumb", "PS1": "<status $?>$ ", "PS2": ""})
        self._until_prompt()

    def type(self, command: str) -> str:
        """Returns the output, without the echo of the command."""
        self.press(command + "\n")
        return self._until_prompt().split("\n", command.count("\n") + 1)[-1]

    def _until_prompt(self) -> str:
        shown, text = b"", ""
        while not (prompt := self._PROMPT.search(text)):
            more = _read(self.descriptor, shown)
            assert more, f"the shell has ended: {text}"
            shown += more
            text = re.sub(r"harness \w+: at work for [^\r]*(\r\n)?", "", shown.decode(errors="replace"))
            text = re.sub(r"\r|\x1b\[[0-9;?]*[A-Za-z]", "", text)
        self.prompt, self.status = ("$ ", int(prompt[1])) if prompt[1] else (prompt[0], 0)
        return text[:prompt.start()]
