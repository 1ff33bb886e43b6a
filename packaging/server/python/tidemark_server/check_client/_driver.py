"""Runs the driver: a program that wraps the client under test, reads operations from stdin, and answers on stdout."""

import contextlib
import json
import os
import queue
import signal
import subprocess
import threading
from collections.abc import Callable, Sequence
from typing import Any

Answer = dict[str, Any]
_VALID_ERRORS = (None, "failed", "unknown", "lost")


class DriverError(Exception):
    """The driver does not follow the protocol, so the client library that it wraps cannot be judged."""


class Driver:
    def __init__(self, command: Sequence[str], trace: Callable[[str], None]) -> None:
        # Remove the environment variables that could point the client at a real cluster, or send it through a proxy.
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith("TIDEMARK_") and not name.lower().endswith("_proxy")}
        try:
            # Start a new process group, so that `close` also kills child processes, such as those of `go run` or a
            # shell script.
            self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment,
                                             start_new_session=True)
        except OSError as error:
            raise DriverError(f"cannot start {command[0]}: {error.strerror}") from None
        self._trace = trace
        self._lines: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        self._answers_by_id: dict[int, Answer] = {}
        self._last_id = 0
        threading.Thread(target=self._read_stdout, daemon=True).start()

    def send(self, op: str, **fields: Any) -> int:
        """Returns the operation's id."""
        self._last_id += 1
        line = json.dumps({"id": self._last_id, "op": op, **fields})
        self._trace(f"to the driver: {line}")
        assert self._process.stdin
        with contextlib.suppress(BrokenPipeError):  # `receive` reports the exit
            self._process.stdin.write(line.encode() + b"\n")
            self._process.stdin.flush()
        return self._last_id

    def receive(self, operation_id: int, timeout: float) -> Answer | None:
        """Returns None if the driver stays silent for `timeout` seconds."""
        while operation_id not in self._answers_by_id:
            try:
                line = self._lines.get(timeout=timeout)
            except queue.Empty:
                return None
            if not line:
                raise DriverError("the driver has ended, or closed its stdout, before it answered")
            answer = self._parse_answer(line)
            self._answers_by_id[answer["id"]] = answer
        return self._answers_by_id.pop(operation_id)

    def close(self) -> None:
        assert self._process.stdin
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(1)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()

    def _parse_answer(self, line: bytes) -> Answer:
        text = line.decode(errors="replace").strip()
        self._trace(f"from the driver: {text}")
        with contextlib.suppress(ValueError):
            answer = json.loads(text)
            if isinstance(answer, dict) and isinstance(answer.get("id"), int) and answer.get("error") in _VALID_ERRORS:
                return answer
        raise DriverError(f"the driver printed {text[:200]!r}. An answer is a JSON object with the operation's id, and "
                          'its error is "failed", "unknown" or "lost". Print everything else to stderr')

    def _read_stdout(self) -> None:
        assert self._process.stdout
        with self._process.stdout as stdout:
            for line in stdout:
                if line.strip():
                    self._lines.put(line)
        self._lines.put(b"")
