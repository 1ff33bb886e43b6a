"""Processes on the loopback interface: nodes, of which n3 is late, web workers and haproxy."""

import contextlib
import json
import os
import pathlib
import queue
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, Self

TIMEOUT = 120  # seconds


def wait_for(condition: Callable[[], Any], what: str = "a condition") -> Any:
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.01)
    return result


def in_background(function: Callable[..., object], *arguments: Any) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


class LateLink:
    """A relay in front of a port. What it carries there arrives `delay` seconds late, and only while it `flows`."""

    def __init__(self, target: int, delay: float) -> None:
        self.delay = delay
        self.flows = threading.Event()
        self.flows.set()
        self._listening = socket.create_server(("127.0.0.1", 0))
        self.port = self._listening.getsockname()[1]
        in_background(self._accept, target)

    def close(self) -> None:
        self._listening.shutdown(socket.SHUT_RDWR)
        self._listening.close()

    def _accept(self, target: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                in_background(self._relay, self._listening.accept()[0], target)

    def _relay(self, near: socket.socket, target: int) -> None:
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target)) as far:
            for one in near, far:
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            flying: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
            in_background(self._depart, near, flying)
            in_background(self._arrive, flying, far)
            try:
                while data := far.recv(1 << 16):
                    near.sendall(data)
            finally:
                near.shutdown(socket.SHUT_RDWR)

    def _depart(self, near: socket.socket, flying: queue.SimpleQueue) -> None:
        with contextlib.suppress(OSError):
            while data := near.recv(1 << 16):
                flying.put((time.monotonic() + self.delay, data))
        flying.put((0, b""))

    def _arrive(self, flying: queue.SimpleQueue, far: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while (packet := flying.get())[1]:
                time.sleep(max(0, packet[0] - time.monotonic()))
                self.flows.wait()
                far.sendall(packet[1])
            far.shutdown(socket.SHUT_RDWR)


class Stack(contextlib.ExitStack):
    """Everything that it starts ends with the `with` statement."""

    def __init__(self) -> None:
        super().__init__()
        self.dir = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="tidemark-web-")))

    def __enter__(self) -> Self:
        return self

    def port(self, wanted: int = 0) -> int:
        """The port stays bound without listening, so that nobody else gets it while its server is down."""
        reserved = self.enter_context(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", wanted))
        return reserved.getsockname()[1]

    def start(self, command: Sequence[object], port: int, **variables: str) -> subprocess.Popen:
        """Returns when the process listens on the port."""
        log = self.dir / f"{port}.log"
        # A node would take its flags from the user's variables.
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("TIDEMARK_")}
        with log.open("a") as file:
            process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=file,
                                       stderr=file, env=inherited | variables)
        self.callback(process.wait)
        self.callback(process.kill)

        def listens() -> bool:
            if process.poll() is not None:
                raise RuntimeError(f"{command[0]} has ended: {log.read_text()[-2000:]}")
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_for(listens, f"{command[0]} on port {port}")
        return process

    def haproxy(self, workers: Sequence[int], port: int = 0, posts_to_first: bool = False) -> int:
        """Sends requests to the workers in turn. Returns its port."""
        program = shutil.which("haproxy", path=os.environ.get("PATH", "") + ":/usr/sbin")
        if not program:
            raise RuntimeError("there is no haproxy here: tools/setup --web installs it")
        port = self.port(port)
        servers = [f"  server w{i} 127.0.0.1:{worker}" for i, worker in enumerate(workers, 1)]
        config = self.dir / f"{port}.cfg"
        config.write_text("\n".join([
            "global", "  maxconn 200", "  nbthread 1", "  noreuseport",
            "defaults", "  mode http", "  timeout connect 60s", "  timeout client 120s", "  timeout server 120s",
            "frontend web", f"  bind 127.0.0.1:{port}", "  default_backend all",
            *(["  use_backend first if METH_POST"] if posts_to_first else []),
            "backend all", "  balance roundrobin", *servers,
            "backend first", servers[0], ""]))
        self.start([program, "-db", "-f", config], port)
        return port


class Cluster:
    """Nodes n1, n2, … with HTTP. All that others send to the last of several goes through `link`."""

    def __init__(self, stack: Stack, program: str, size: int = 3, delay: float = 0, flags: Sequence[str] = (),
                 backup: pathlib.Path | None = None) -> None:
        self._stack = stack
        self.ports, self._lines, peers = ([stack.port() for _ in range(size)] for _ in range(3))
        self.endpoints = [f"127.0.0.1:{port}" for port in self.ports]
        self.link = LateLink(peers[-1], delay)
        stack.callback(self.link.close)
        known = [f"127.0.0.1:{port}" for port in [*peers[:-1], self.link.port]]
        data = stack.dir / f"data-{self.ports[0]}"
        for i in range(size) if backup else ():
            subprocess.run([program, "restore", str(backup), "--data-dir", str(data), "--id", f"n{i + 1}"], check=True)
        self._commands = [
            [program, "serve", "--id", f"n{i + 1}", "--bootstrap", "--data-dir", data,
             "--cluster", ",".join(f"n{j + 1}={address}" for j, address in enumerate(known)),
             "--peer-listen", f"127.0.0.1:{peers[i]}", "--advertise-peer", known[i],
             "--client-listen", f"127.0.0.1:{self._lines[i]}", "--http-listen", self.endpoints[i], *flags]
            for i in range(size)]
        self.processes = [stack.start(command, port) for command, port in zip(self._commands, self.ports)]

    def ask(self, node: int, **request: Any) -> dict[str, Any]:
        """Sends a request of the line protocol. Nodes count from 0."""
        with socket.create_connection(("127.0.0.1", self._lines[node]), timeout=TIMEOUT) as connection:
            connection.sendall(json.dumps({"msg_id": 1, **request}).encode() + b"\n")
            with connection.makefile() as replies:
                return json.loads(replies.readline())

    def settle(self) -> int:
        """Waits until all nodes have all writes, and the late one does not lead. Returns the leader."""

        def is_settled() -> str | None:
            if any(self.ask(node, type="read", key="").get("code", 20) != 20 for node in range(len(self.ports))):
                return None
            leader = self.ask(0, type="status").get("leader")
            if leader != "n3":
                return leader
            self.ask(0, type="transfer_leader", to="n1")
            return None

        return int(wait_for(is_settled, "a leader")[1:]) - 1

    def kill(self, node: int) -> None:
        self.processes[node].kill()
        self.processes[node].wait()

    def restart(self, node: int) -> None:
        self.processes[node] = self._stack.start(self._commands[node], self.ports[node])
