"""Runs the nodes of any release, and sends them requests."""

import contextlib
import json
import queue
import subprocess
import sys
import threading
from collections.abc import Iterable, Iterator
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from typing import IO, Any, Self

sys.path.insert(0, str(Path(__file__).absolute().parents[2] / "cluster"))
import loopback
from loopback import wait_for

Body = dict[str, Any]

TIMEOUT_S = 60
# Errors 0 and 13 leave the outcome open, and 11 says that nothing was done.
TEMPORARY = (0, 11, 13)


class Cluster:
    """Nodes that run in `folder`, and keep their data in its `data`. Their logs go to stderr."""

    def __init__(self, program: Path, folder: Path, names: Iterable[str], *flags: str) -> None:
        self.program = program
        self.folder = folder
        self.names = list(names)
        self.flags = ["--data-dir", "data", *flags]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for name in list(self.processes):
            self.kill(name)

    def start(self, name: str, *flags: str) -> None:
        raise NotImplementedError

    def ask(self, name: str, **body: Any) -> Body:
        """Sends a request once, and returns the reply."""
        raise NotImplementedError

    def start_all(self, *flags: str) -> None:
        for name in self.names:
            self.start(name, *flags)

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def call(self, name: str, **body: Any) -> Body:
        """Repeats a request until the reply is no temporary error."""

        def final() -> Body | None:
            reply = self.ask(name, **body)
            return None if reply.get("code") in TEMPORARY else reply

        return wait_for(final, f"{name} to serve a {body['type']}")

    def leader(self, names: Iterable[str]) -> str:
        def leading() -> str | None:
            return next((n for n in names if self.ask(n, type="status")["role"] == "leader"), None)

        return wait_for(leading, "a leader")

    def read(self, name: str, keys: Iterable[Any]) -> list[list[Any]]:
        """Returns [key, value] for each key, or [key] if it is missing."""
        found = []
        for key in keys:
            reply = self.call(name, type="read", key=key)
            found.append([key] if reply.get("code") == 20 else [key, reply["value"]])
        return found


class Piped(Cluster):
    """Nodes on stdin and stdout. Those in `cut_off` exchange no messages with other nodes."""

    def __init__(self, program: Path, folder: Path, names: Iterable[str], *flags: str) -> None:
        super().__init__(program, folder, names, *flags)
        self.cut_off: set[str] = set()
        self._inputs: dict[str, queue.SimpleQueue[bytes]] = {}
        self._replies: queue.SimpleQueue[Body] = queue.SimpleQueue()
        self._last_id = 0

    def start(self, name: str, *flags: str) -> None:
        process = subprocess.Popen([self.program, *self.flags, *flags], cwd=self.folder,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1 << 16)
        self.processes[name] = process
        lines: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        lines.put(self._line(name, {"type": "init", "node_id": name, "node_ids": self.names}))
        self._inputs[name] = lines
        threading.Thread(target=self._feed, args=(lines, process.stdin), daemon=True).start()
        threading.Thread(target=self._route, args=(process.stdout,), daemon=True).start()
        if (reply := self._reply())["type"] != "init_ok":
            raise RuntimeError(f"{name} does not start: {reply}")

    def kill(self, name: str) -> None:
        super().kill(name)
        self._inputs.pop(name).put(b"")

    def send(self, name: str, **body: Any) -> None:
        """Sends a request whose reply is ignored."""
        self._inputs[name].put(self._line(name, body))

    def ask(self, name: str, **body: Any) -> Body:
        self.send(name, **body)
        return self._reply()

    def _line(self, name: str, body: Body) -> bytes:
        self._last_id += 1
        message = {"src": "c1", "dest": name, "body": {**body, "msg_id": self._last_id}}
        return json.dumps(message).encode() + b"\n"

    def _reply(self) -> Body:
        while (reply := self._replies.get(timeout=TIMEOUT_S))["in_reply_to"] != self._last_id:
            pass
        return reply

    @staticmethod
    def _feed(lines: queue.SimpleQueue[bytes], stdin: IO[bytes]) -> None:
        try:
            with stdin:
                for line in iter(lines.get, b""):
                    stdin.write(line)
                    stdin.flush()
        except BrokenPipeError:  # The node was killed.
            pass

    def _route(self, stdout: IO[bytes]) -> None:
        with stdout:
            for line in stdout:
                if not line.endswith(b"\n"):  # The node was killed.
                    return
                message = json.loads(line)
                receiver = self._inputs.get(message["dest"])
                if message["dest"] == "c1":
                    self._replies.put(message["body"])
                elif receiver and not self.cut_off & {message["src"], message["dest"]}:
                    receiver.put(line)


class Served(Cluster):
    """Nodes of `node serve` on the loopback interface. Clients show `token`, if there is one."""

    def __init__(self, program: Path, folder: Path, names: Iterable[str], *flags: str,
                 http: bool = False, relayed: bool = False) -> None:
        super().__init__(program, folder, names, *flags)
        self.token = ""
        self._stack = loopback.Stack()
        self._nodes = {name: loopback.Node(self._stack, name, http=http, relayed=relayed) for name in self.names}

    def __exit__(self, *_: object) -> None:
        with self._stack:
            super().__exit__()
            for log in sorted(self._stack.dir.glob("*.log")):
                sys.stderr.write(log.read_text(errors="replace"))

    def address(self, name: str, use: str = "clients") -> str:
        node = self._nodes[name]
        return {"clients": node.client, "peers": node.peer, "http": node.http}[use]

    def relay(self, name: str) -> loopback.Relay:
        """The link over which the peers of a `relayed` cluster reach this node."""
        return self._nodes[name].relay

    def log(self, name: str) -> str:
        return self._nodes[name].log()

    def start(self, name: str, *flags: str) -> None:
        node = self._nodes[name]
        node.start("--cluster", loopback.members(self._nodes.values()), *self.flags, *flags,
                   program=[self.program], cwd=self.folder)
        self.processes[name] = node.process

    def start_replica(self, name: str, upstreams: Iterable[str], *flags: str, program: Path | None = None) -> None:
        """`upstreams` are addresses. The replica can be asked and stopped like a node, but is not in `names`."""
        replica = self._nodes[name] = loopback.Node(self._stack, name)
        replica.start_replica(upstreams, *flags, program=[program or self.program], cwd=self.folder)
        self.processes[name] = replica.process

    def await_copy(self, replica: str, index: int = 1) -> None:
        wait_for(lambda: self.ask(replica, type="status")["applied_index"] >= index, f"{replica} to have entry {index}")

    def stop(self, name: str) -> int:
        """Ends a node with SIGTERM, and returns its exit status."""
        self.processes[name].terminate()
        status = self.processes[name].wait(TIMEOUT_S)
        del self.processes[name]
        return status

    def ask(self, name: str, **body: Any) -> Body:
        """Raises OSError if the node does not run, or closes the connection."""
        requests = [{"type": "auth", "token": self.token}] if self.token else []
        return self._nodes[name].ask_in_turn([*requests, body])

    @contextlib.contextmanager
    def http(self, name: str, method: str, target: str, headers: dict[str, str] | None = None,
             body: str | None = None) -> Iterator[HTTPResponse]:
        """Sends a request over HTTP."""
        connection = HTTPConnection(self.address(name, "http"), timeout=TIMEOUT_S)
        with contextlib.closing(connection):
            connection.request(method, target, body, headers or {})
            with connection.getresponse() as reply:
                yield reply
