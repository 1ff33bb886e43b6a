"""A cluster of `tidemark-node serve` on the loopback interface."""

import contextlib
import http.client
import json
import os
import pathlib
import socket
import tempfile
import time
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from ._guard import Guard
from ._programs import NODE_PROGRAM

_HOST = "127.0.0.1"
_POLL_INTERVAL_SECONDS = 0.01
_CHEAP_READ_PATH = "/v1/keys?limit=1&prefix=%00&if_behind=wait"
_T = TypeVar("_T")


class ClusterError(RuntimeError):
    """A node has exited, or the cluster was not ready in time. The message includes the nodes' logs."""


class Node:
    """A node or replica. `endpoint` is its HOST:PORT for HTTP, and `address` the one for the line protocol."""

    def __init__(self, cluster: "Cluster", name: str) -> None:
        self.name = name
        self.endpoint, self.address, self._peer_address = (cluster._reserve_address() for _ in range(3))
        self._cluster = cluster
        self._log_file = cluster._directory / f"{name}.log"
        self._guard: Guard | None = None

    def kill(self) -> None:
        """Ends the node with SIGKILL. It keeps its data and its ports."""
        if self._guard:
            self._guard.close()
        self._guard = None

    def start(self) -> None:
        """Starts a node that was killed, and returns when it listens."""
        if not self._guard:
            self._spawn()
        self._cluster._wait_for(f"{self.name} does not listen", lambda: self._get_json("/livez"))

    def log(self) -> str:
        """Returns all that the node has logged, until the cluster is closed."""
        return self._log_file.read_text(encoding="utf-8", errors="replace")

    def _spawn(self) -> None:
        cluster = self._cluster
        if cluster._directory_guard.pipe.closed:
            raise ClusterError("the cluster is closed")
        with self._log_file.open("ab") as log:
            self._guard = Guard("run", NODE_PROGRAM, *self._command(), stdout=cluster._directory_guard.pipe, stderr=log)

    def _command(self) -> list[str]:
        cluster = self._cluster
        common_flags = ["--id", self.name, "--http-listen", self.endpoint, "--client-listen", self.address]
        if self in cluster.replicas:
            lazy_flags = ["--lazy"] if self in cluster._lazy_replicas else []
            return ["replica", *common_flags, "--from", ",".join(node.address for node in cluster.nodes), *lazy_flags]
        members = ",".join(f"{node.name}={node._peer_address}" for node in cluster.nodes)
        return ["serve", *common_flags, "--cluster", members, "--bootstrap", "--data-dir", str(cluster._directory),
                "--peer-listen", self._peer_address, *cluster._flags]

    def _request(self, path: str, method: str = "GET", token: str = "") -> tuple[str, str]:
        """Returns the body and the session token of a response with status 200, or else two empty texts."""
        with (contextlib.suppress(OSError, http.client.HTTPException),
              contextlib.closing(http.client.HTTPConnection(self.endpoint, timeout=1)) as connection):
            connection.request(method, path, headers={"Tidemark-Session": token} if token else {})
            response = connection.getresponse()
            if response.status == 200:
                return response.read().decode(), response.getheader("Tidemark-Session") or ""
        return "", ""

    def _get_json(self, path: str) -> Any:
        return json.loads(self._request(path)[0] or "null")


class Cluster:
    """Starts the nodes n1, n2, … without keys, and returns when each of them serves reads.

    `flags` are further arguments for `tidemark-node serve`. `timeout` limits each wait, in seconds. The nodes and their
    data are removed by `close`, at the end of a `with` statement, or when this process ends in any way.

    With `replicas` or `lazy_replicas`, `endpoints` and `addresses` are those of the read replicas r1, r2, … If some
    are lazy, the first lazy one takes the place of each ordinary one there.
    """

    def __init__(self, nodes: int = 3, *, flags: Sequence[object] = (), timeout: float = 30, replicas: int = 0,
                 lazy_replicas: int = 0) -> None:
        for name, count in ("replicas", replicas), ("lazy_replicas", lazy_replicas):
            if not isinstance(count, int) or count < 0:
                raise ValueError(f"{name} must be an integer of at least 0, not {count!r}")
        if not isinstance(nodes, int) or nodes < 1:
            raise ValueError(f"nodes must be an integer of at least 1, not {nodes!r}")
        if isinstance(flags, str | bytes):
            raise TypeError("flags must be a list of arguments, not a string")
        self._flags, self._timeout = [str(flag) for flag in flags], timeout
        self._directory = pathlib.Path(tempfile.gettempdir(), f"tidemark-{os.urandom(8).hex()}")
        with contextlib.ExitStack() as self._cleanup:
            self._directory_guard = Guard("remove", self._directory)
            self._cleanup.callback(self._directory_guard.close)
            self._directory.mkdir(mode=0o700)
            self.nodes = [Node(self, f"n{i + 1}") for i in range(nodes)]
            self.replicas = [Node(self, f"r{i + 1}") for i in range(replicas + lazy_replicas)]
            self._lazy_replicas = self.replicas[replicas:]
            for group in filter(None, (self.nodes, self.replicas)):
                for node in group:
                    self._cleanup.callback(node.kill)
                    node._spawn()
                self.wait_until_ready()
            self._cleanup = self._cleanup.pop_all()
        # A client that could reach an ordinary replica would pass a wrong test there.
        serving_nodes = self._lazy_replicas[:1] * replicas + self._lazy_replicas or self.replicas or self.nodes
        self.endpoints = [node.endpoint for node in serving_nodes]
        self.addresses = [node.address for node in serving_nodes]

    def __enter__(self) -> "Cluster":  # noqa: PYI034 (Python 3.10 has no Self)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Kills the nodes and removes their data."""
        self._cleanup.close()

    def wait_until_ready(self) -> None:
        """Waits until each node that was not killed serves reads."""
        self._wait_for("the cluster is not ready", lambda: self._running_nodes() and all(
            node._get_json("/readyz") for node in self._running_nodes()))

    def leader(self) -> Node:
        """Waits until a node is the leader, and returns it."""
        def find_leader() -> Node | None:
            return next((node for node in self._running_nodes()
                         if (node._get_json("/v1/status") or {}).get("role") == "leader"), None)

        return self._wait_for("there is no leader", find_leader)

    def catch_up(self) -> None:
        """Returns when each node and replica that runs, lazy or not, shows all writes so far to any read."""
        token = self._wait_for("there is no leader", lambda: self.leader()._request(_CHEAP_READ_PATH)[1])
        self._wait_for("a replica is behind",
                       lambda: all(node._request(_CHEAP_READ_PATH, token=token)[0] for node in self._running_nodes()))

    def report(self, *, clear: bool = False) -> str:
        """Lists the reads that got an outdated value at a lazy replica, since the start or the last `clear`."""
        return "".join(replica._request("/lazy-report", "DELETE" if clear else "GET")[0]
                       for replica in self._lazy_replicas if replica._guard)

    def log(self) -> str:
        """Returns the logs of all nodes and replicas."""
        started = self.nodes + [replica for replica in self.replicas if replica._log_file.exists()]
        return "".join(f"{node.name}:\n{node.log()}" for node in started)

    def _running_nodes(self) -> list[Node]:
        return [node for node in self.nodes + self.replicas if node._guard]

    def _reserve_address(self) -> str:
        """The port stays bound without listening. The node can bind it too, but the kernel gives it to nobody else."""
        reserved = self._cleanup.enter_context(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind((_HOST, 0))
        return f"{_HOST}:{reserved.getsockname()[1]}"

    def _wait_for(self, timeout_message: str, condition: Callable[[], _T | None]) -> _T:
        if self._directory_guard.pipe.closed:
            raise ClusterError("the cluster is closed")
        deadline = time.monotonic() + self._timeout
        while not (result := condition()):
            for node in self._running_nodes():
                if node._guard and (status := node._guard.process.poll()) is not None:
                    node.kill()
                    raise ClusterError(f"{node.name} has exited with status {status}:\n{node.log()}")
            if time.monotonic() > deadline:
                raise ClusterError(f"{timeout_message} after {self._timeout:g} s:\n{self.log()}")
            time.sleep(_POLL_INTERVAL_SECONDS)
        return result
