"""Clusters of `node serve` on the loopback interface, whose nodes can be cut off and whose disks can be filled."""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import time
from collections.abc import Sequence
from typing import Any

import loopback
from loopback import NODE, wait_for

from rig import nodes
from rig.pages import blocks_in
from rig.programs import new_token
from rig.web import ask

HAPROXY = shutil.which("haproxy", path="/usr/sbin:/usr/bin")
# Nothing but its own process sees this disk.
ON_A_SMALL_DISK = ["unshare", "-Urm", "sh", "-c", 'mount -t tmpfs -o size=16m disk "$0" && exec "$@"']


def own_address() -> str:
    """Returns a loopback address that nobody else uses, so all of its ports are free."""
    return "127." + ".".join(str(1 + byte % 250) for byte in os.urandom(3))


class Node(nodes.Node):
    def __init__(self, stack: loopback.Stack, name: str, folder: pathlib.Path):
        super().__init__(stack, name, host=own_address(), ports=(7410, 7411, 7412), relayed=True)
        self.folder = folder
        self.url = f"http://{self.http}"
        folder.mkdir()

    def start_on_a_small_disk(self, *flags: str, **options: Any) -> None:
        disk = self.folder / "disk"
        disk.mkdir()
        self.start(*flags, f"--data-dir={disk}", "--segment-bytes=262144", "--max-line-bytes=65536",
                   program=[*ON_A_SMALL_DISK, disk, NODE], **options)

    def get(self, target: str, **headers: str) -> tuple[int, str, Any]:
        assert self.process.poll() is None, self.log()
        return ask(self.url + target, headers=self.authorization() | {name.replace("_", "-"): text for name, text in headers.items()})

    def put(self, key: str, value: Any) -> tuple[int, str, Any]:
        return ask(f"{self.url}/v1/keys/{key}", "PUT", value, self.authorization())

    def report(self, *reports: dict) -> None:
        """Poses as a replica. Each report needs a `name`, a `number`, and may have the number of the replica `above` it."""
        full = [{"incarnation": f"{one['number']:016x}", "upstream": self.name, "uptime_ms": int(1000 * time.monotonic()),
                 "applied_index": 1, "lag": 0, "age_ms": 5, "reads_per_second": 0, "forwarded_per_second": 0, "reported_ms_ago": 0,
                 **({"upstream_incarnation": f"{one['above']:016x}"} if "above" in one else {}), **one} for one in reports]
        reply = self.ask_in_turn([{"type": "feed", "kind": "subscribe"}, {"type": "feed", "kind": "freshness", "reports": full}])
        assert reply["type"] == "freshness_ok", reply

    def fill_disk(self) -> pathlib.Path:
        ballast = pathlib.Path(f"/proc/{self.process.pid}/root{self.folder}/disk/ballast")
        with contextlib.suppress(OSError):
            ballast.write_bytes(bytes(16 << 20))
        return ballast


class Cluster(loopback.Stack):
    """All nodes but the first are learners with `one_voter`, so that a busy machine cannot change the leader."""

    def __init__(self, names: Sequence[str] = ("n1", "n2", "n3"), flags: Sequence[str] = ("--bootstrap",), *,
                 one_voter: bool = False, on_disk: bool = False, small_disks: bool = False, tokens: bool = False,
                 environment: dict[str, str] | None = None):
        super().__init__()
        with contextlib.ExitStack() as until_started:
            until_started.push(self)
            self.nodes = [Node(self, name, self.dir / str(i)) for i, name in enumerate(names)]
            flags = [*flags, "--io-threads=2", "--cluster=" + loopback.members(self.nodes)]
            if one_voter:
                flags.append("--learners=" + ",".join(names[1:]))
            if tokens:
                self.token = new_token(self.dir / "tokens", "test", "write")
                flags += [f"--tokens={self.dir}/tokens", "--insecure-network"]
            for node in self.nodes:
                node.token = self.token if tokens else None
                if small_disks:
                    node.start_on_a_small_disk(*flags, env=environment)
                else:
                    node.start(*flags, f"--data-dir={node.folder}" if on_disk else "--in-memory", env=environment)
            for node in self.nodes:
                if "--bootstrap" in flags:
                    wait_for(node.is_ready)
                else:
                    node.web.get("/livez")
            until_started.pop_all()

    def replica(self, upstream: Node, *flags: str, name: str = "replica") -> Node:
        """Starts a read replica, and returns it when it is ready."""
        replica = Node(self, name, self.dir / os.urandom(8).hex())
        replica.token = upstream.token
        replica.start_replica([upstream.client], *flags)
        wait_for(replica.is_ready)
        return replica

    def ends(self, process: subprocess.Popen) -> None:
        self.callback(process.wait)
        self.callback(process.kill)

    def run(self, *command: str | pathlib.Path) -> None:
        """Starts a program that ends with the cluster. Its output goes to the test's log."""
        self.ends(subprocess.Popen(command, cwd=self.dir))

    def balance(self, manual: str) -> str:
        """Starts haproxy as the manual has it, but without TLS. Returns its URL."""
        addresses = {"9": own_address()} | {str(i + 1): node.host for i, node in enumerate(self.nodes)}
        (configuration,) = (text for language, text in blocks_in(manual) if language == "haproxy")
        configuration = re.sub(r"10\.0\.0\.(\d)", lambda found: addresses[found[1]], configuration)
        (self.dir / "haproxy.cfg").write_text(re.sub(r" check-ssl ca-file \S+", "", configuration))
        assert HAPROXY, "haproxy is not installed"
        self.run(HAPROXY, "-db", "-f", "haproxy.cfg")
        return f"http://{addresses['9']}:7410"
