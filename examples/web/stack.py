"""Processes on the loopback interface: nodes, of which n3 is late, web workers and haproxy."""

import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Sequence
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).absolute().parents[2] / "cluster"))
import loopback


class Stack(loopback.Stack):
    """Everything that it starts ends with the `with` statement."""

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
        self._nodes = [loopback.Node(stack, f"n{i + 1}", relayed=i == size - 1) for i in range(size)]
        self.ports = [node.http_port for node in self._nodes]
        self.endpoints = [node.http for node in self._nodes]
        self.link = self._nodes[-1].relay
        self.link.delay = delay
        data = stack.dir / f"data-{self.ports[0]}"
        for node in self._nodes if backup else ():
            subprocess.run([program, "restore", str(backup), "--data-dir", str(data), "--id", node.name], check=True)
        self._program = program
        self._flags = ["--bootstrap", "--data-dir", data, "--cluster", loopback.members(self._nodes), *flags]
        for i in range(size):
            self.start(i)

    def start(self, node: int) -> None:
        """Nodes count from 0."""
        self._nodes[node].start("--advertise-peer", self._nodes[node].peer, *self._flags, program=[self._program])

    def kill(self, node: int) -> None:
        self._nodes[node].kill()

    def ask(self, node: int, **request: Any) -> dict[str, Any]:
        """Sends a request of the line protocol."""
        return self._nodes[node].ask(**request)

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

        return int(loopback.wait_for(is_settled, "a leader")[1:]) - 1
