"""Runs nodes and read replicas on the loopback interface, with relays that can delay, throttle or hold their traffic.

Tests, benchmarks and examples in Python share this module.
"""

import contextlib
import json
import os
import pathlib
import queue
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Self

NODE = os.environ.get("NODE_PROGRAM", "node/node")
TIMEOUT = 120  # seconds; only a failing test waits this long
PACKET_BYTES = 8192
LOCALHOST = "127.0.0.1"


def local_name() -> str:
    """Returns "localhost", or its address on a system without /etc/hosts."""
    try:
        socket.getaddrinfo("localhost", None)
    except socket.gaierror:
        return LOCALHOST
    return "localhost"


def wait_for(condition: Callable[[], Any], description: str = "a condition") -> Any:
    """Polls `condition`, and returns its first truthy result."""
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out while waiting for {description}")
        time.sleep(0.02)
    return result


def in_background(function: Callable[..., object], *arguments: Any) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


class ProcessExitedError(RuntimeError):
    """A process exited before it listened on its port."""

    def __init__(self, program: object, status: int, log: str) -> None:
        super().__init__(f"{program} has ended with status {status}: {log[-2000:]}")
        self.status = status


class Stack(contextlib.ExitStack):
    """Owns a temporary directory, ports and processes, and cleans them up at the end of the `with` block."""

    def __init__(self) -> None:
        super().__init__()
        scratch = tempfile.TemporaryDirectory(prefix="tidemark-", dir=os.environ.get("TEST_TMPDIR"))
        self.dir = pathlib.Path(self.enter_context(scratch))

    def __enter__(self) -> Self:
        return self

    def port(self, requested_port: int = 0, host: str = LOCALHOST) -> int:
        """Reserves a port. It stays bound without listening, so that nobody else gets it while its server is down."""
        reserved = self.enter_context(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind((host, requested_port))
        return reserved.getsockname()[1]

    def log_file(self, port: int, host: str = LOCALHOST) -> pathlib.Path:
        """Returns the file with the output of the processes that `start` has started for this port."""
        return self.dir / f"{host}-{port}.log"

    def start(self, command: Sequence[object], port: int, host: str = LOCALHOST, *,
              env: Mapping[str, str] | None = None, cwd: pathlib.Path | None = None) -> subprocess.Popen[bytes]:
        """Starts `command`, and waits until it listens on the port. `env` is added to the environment."""
        log = self.log_file(port, host)
        # Drop the user's TIDEMARK_* variables, which a node would read as flags.
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("TIDEMARK_")}
        with log.open("a") as file:
            process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=file,
                                       stderr=file, env={**inherited, **(env or {})}, cwd=cwd)
        self.callback(process.wait)
        self.callback(process.kill)

        def is_listening() -> bool:
            if (status := process.poll()) is not None:
                raise ProcessExitedError(command[0], status, log.read_text())
            with socket.socket() as probe:
                return probe.connect_ex((host, port)) == 0

        wait_for(is_listening, f"{command[0]} on port {port}")
        return process


class Relay:
    """Forwards connections from its `port` to the port `target`. Its attributes may be changed while it runs.

    Connecting takes `connect_delay` seconds. Bytes to the target are delayed by `delay` seconds, and bytes from it by
    `delay_back`. In each direction, all connections share the bandwidth `bytes_per_s`. Bytes are held while the event
    `flows` is clear, and discarded if `drops` returns true for the connection's source port. Neither closes a
    connection.
    """

    def __init__(self, target: int, host: str = LOCALHOST) -> None:
        self.connect_delay = self.delay = self.delay_back = 0.0
        self.drops: Callable[[int], bool] = lambda _: False
        self.bytes_per_s = float("inf")
        self.flows = threading.Event()
        self.flows.set()
        self._target = host, target
        self._lock = threading.Lock()
        self._link_free_at = {False: 0.0, True: 0.0}
        self._listener = socket.create_server((host, 0))
        # A small receive buffer makes unread data queue up at the sender, as on a real link.
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        self.port: int = self._listener.getsockname()[1]
        in_background(self._accept)

    def close(self) -> None:
        self.flows.set()
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def next_target(self) -> tuple[str, int]:
        return self._target

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client_socket, (_, source_port) = self._listener.accept()
                in_background(self._connect, client_socket, source_port)

    def _connect(self, client_socket: socket.socket, source_port: int) -> None:
        time.sleep(self.connect_delay)
        with client_socket, contextlib.suppress(OSError), socket.create_connection(self.next_target()) as target_socket:
            for end in client_socket, target_socket:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            backward_thread = threading.Thread(target=self._forward,
                                               args=(target_socket, client_socket, source_port, True), daemon=True)
            backward_thread.start()
            self._forward(client_socket, target_socket, source_port, False)
            backward_thread.join()

    def _forward(self, source: socket.socket, sink: socket.socket, source_port: int, is_backward: bool) -> None:
        in_flight: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
        in_background(self._read, source, in_flight, source_port, is_backward)
        with contextlib.suppress(OSError):
            while True:
                due, packet = in_flight.get()
                time.sleep(max(0, due - time.monotonic()))
                self.flows.wait()
                if not packet:
                    break
                sink.sendall(packet)
        for end in source, sink:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def _read(self, source: socket.socket, in_flight: queue.SimpleQueue[tuple[float, bytes]], source_port: int,
              is_backward: bool) -> None:
        with contextlib.suppress(OSError):
            while self.flows.wait() and (packet := source.recv(PACKET_BYTES)):
                if self.drops(source_port):
                    continue
                with self._lock:
                    # Allow catching up by 5 ms, so that oversleeping does not reduce the bandwidth.
                    starts_at = max(self._link_free_at[is_backward], time.monotonic() - 0.005)
                    sent_at = self._link_free_at[is_backward] = starts_at + len(packet) / self.bytes_per_s
                time.sleep(max(0, sent_at - time.monotonic()))
                in_flight.put((time.monotonic() + (self.delay_back if is_backward else self.delay), packet))
        in_flight.put((0, b""))


class Node:
    """A node with its ports for HTTP, clients and peers. If it is `relayed`, peers reach it through `relay`."""

    def __init__(self, stack: Stack, name: str, *, host: str = LOCALHOST, ports: Sequence[int] = (0, 0, 0),
                 http: bool = True, relayed: bool = False) -> None:
        self.name, self.host = name, host
        self.http_port, self.client_port, self.peer_port = ports = [stack.port(port, host) for port in ports]
        self.http, self.client, self.peer = (f"{host}:{port}" for port in ports)
        self._listen_flags = ["--client-listen", self.client]
        self._peer_listen_flags = ["--peer-listen", self.peer]
        if http:
            self._listen_flags += ["--http-listen", self.http]
        if relayed:
            self.relay = stack.enter_context(contextlib.closing(Relay(self.peer_port, host)))
            self.peer = f"{host}:{self.relay.port}"
        self._stack = stack
        self._last_opened_port = self.http_port if http else self.client_port
        self.process: subprocess.Popen[bytes]

    def start(self, *flags: object, program: Sequence[object] = (NODE,), **options: Any) -> None:
        """Starts the node and waits until it listens. `program` may begin with a wrapper.

        `options` are passed to Stack.start.
        """
        self.run([*program, "serve", "--id", self.name, *flags], **options)

    def start_replica(self, upstreams: Iterable[str], *flags: object, program: Sequence[object] = (NODE,),
                      **options: Any) -> None:
        """Like `start`, but runs a read replica of `upstreams`. It may not have loaded any data yet."""
        command = [*program, "replica", "--id", self.name, "--from", ",".join(upstreams), *flags, *self._listen_flags]
        self.process = self._stack.start(command, self._last_opened_port, self.host, **options)

    def run(self, command: Sequence[object], **options: Any) -> None:
        """Like `start`, but runs `command`, to which only the listen addresses are appended."""
        command = [*command, *self._listen_flags, *self._peer_listen_flags]
        self.process = self._stack.start(command, self._last_opened_port, self.host, **options)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def log(self) -> str:
        return self._stack.log_file(self._last_opened_port, self.host).read_text()

    def ask(self, **body: Any) -> dict[str, Any]:
        """Sends a request of the line protocol. Raises OSError if the node is down or closes the connection."""
        return self.ask_in_turn([body])

    def ask_in_turn(self, bodies: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
        """Sends requests on one connection, and returns the last reply."""
        address = self.host, self.client_port
        with socket.create_connection(address, TIMEOUT) as connection, connection.makefile("rb") as lines:
            for body in bodies:
                connection.sendall(json.dumps({"body": {"msg_id": 1, **body}}).encode() + b"\n")
                if not (line := lines.readline()).endswith(b"\n"):
                    raise ConnectionResetError(self.name)
        reply = json.loads(line)
        return reply.get("body", reply)  # A compressed reply has no envelope.


def members(nodes: Iterable[Node]) -> str:
    """Returns the value for --cluster."""
    return ",".join(f"{node.name}={node.peer}" for node in nodes)


def start_cluster(stack: Stack, size: int, *flags: object, http: bool = True) -> list[Node]:
    """Starts n1, n2, … as a new cluster. They may have no leader yet."""
    nodes = [Node(stack, f"n{i + 1}", http=http) for i in range(size)]
    for node in nodes:
        node.start("--cluster", members(nodes), "--bootstrap", *flags)
    return nodes
