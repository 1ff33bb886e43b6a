"""The fleet of `replicas_run.py --day`, and what its operator does to it.

Three voters feed two replicas in each of two regions, and these feed the eight sidecars of their region. All use
TLS and access tokens. The second region is behind a link with a round trip of 150 ms and 10 Mbit/s.
"""
import argparse
import contextlib
import functools
import io
import json
import math
import signal
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import Any

import loopback
from loopback import wait_for

Json = dict[str, Any]

VOTERS = ["n1", "n2", "n3"]
UPSTREAMS = {f"{region}{i}": [f"n{1 + i}", f"n{4 - i}", "n1"] for region in ("near", "far") for i in (1, 2)}
UPSTREAMS |= {f"{region}-s{i}": [f"{region}{1 + i % 2}", f"{region}{2 - i % 2}", "n2"]
              for region in ("near", "far") for i in range(8)}
FROZEN = ["n2", "far1", "near-s0"]
FROZEN_SECONDS = 7
HEALS_SECONDS = 60
LARGE_EVERY = 200  # values
PADDING = "v" * 1_000_000


class LongLink(loopback.Relay):
    """Shares its bandwidth with `other`."""

    def __init__(self, target: int, other: "LongLink | None") -> None:
        super().__init__(target)
        self.delay = self.delay_back = 0.075
        self.connect_delay, self.bytes_per_s = 0.15, 10e6 / 8
        if other:
            self._lock, self._free_at = other._lock, other._free_at


def without_padding(fields: Json) -> Json:
    value = fields.get("value")
    return fields | {"value": value[0]} if isinstance(value, list) and value[1:] == [PADDING] else fields


class SecureNode(loopback.Node):
    """Each thread has a connection to it. Some values are written with a padding, which the caller does not see."""

    def __init__(self, stack: loopback.Stack, name: str, tls: ssl.SSLContext, token: str) -> None:
        super().__init__(stack, name, http=False)
        self.tls, self.token = tls, token
        self.connections: dict[tuple[int, int], io.BufferedRWPair] = {}

    def ask(self, **body: Any) -> Json:
        if body.get("value", 1) % LARGE_EVERY == 0:
            body["value"] = [body["value"], PADDING]
        own = threading.get_ident(), self.process.pid
        if not (connection := self.connections.pop(own, None)):
            plain = socket.create_connection((self.host, self.client_port), loopback.TIMEOUT)
            with self.tls.wrap_socket(plain, server_hostname="localhost") as secure:
                connection = secure.makefile("rwb")
            self.exchange(connection, {"type": "auth", "token": self.token})
        reply = self.exchange(connection, body)
        self.connections[own] = connection
        return reply

    def exchange(self, connection: io.BufferedRWPair, body: Json) -> Json:
        connection.write(json.dumps({"msg_id": 1, **body}).encode() + b"\n")
        connection.flush()
        if not (line := connection.readline()).endswith(b"\n"):
            raise ConnectionResetError(self.name)
        return json.loads(line, object_hook=without_padding)

    def is_ready(self) -> bool:
        reply = self.ask(type="ryw_read", key="", max_staleness_ms=1000)
        return reply.get("served_by") == self.name


class Regions:
    def __init__(self, stack: loopback.Stack, options: argparse.Namespace) -> None:
        self.folder, self.options = stack.dir, options
        self.make_certificates()
        self.use_token(self.new_token("old"))
        tls, token = ssl.create_default_context(cafile=self.folder / "certs/client-ca.pem"), self.new_token("app")
        self.all = {name: SecureNode(stack, name, tls, token) for name in [*VOTERS, *UPSTREAMS]}
        self.processes = dict(self.all)  # those that clients use
        self.pauses: dict[str, list[list[float]]] = {name: [] for name in self.all}
        self.links: dict[str, LongLink] = {}
        for name in VOTERS:
            link = LongLink(self.all[name].client_port, self.links.get("n1"))
            self.links[name] = stack.enter_context(contextlib.closing(link))
            self.start(name, "--bootstrap")
        for name, process in self.all.items():
            if name in UPSTREAMS:
                self.start(name)
            wait_for(process.is_ready, name)

    def command(self, *arguments: str) -> str:
        return subprocess.run([self.options.node, *arguments], cwd=self.folder, check=True, capture_output=True,
                              text=True).stdout

    def make_certificates(self) -> None:
        self.command("certs", "certs", *VOTERS, *UPSTREAMS)

    def new_token(self, name: str) -> str:
        return self.command("token", "tokens", name, "write").strip()

    def use_token(self, token: str) -> None:
        (self.folder / "next").touch(0o600)
        (self.folder / "next").write_text(token)
        (self.folder / "next").replace(self.folder / "replica.token")

    def start(self, name: str, *flags: str) -> None:
        flags += (f"--client-cert=certs/{name}-client.pem", f"--client-key=certs/{name}-client.key", "--tokens=tokens")
        if name in VOTERS:
            self.all[name].start("--cluster", loopback.members(self.all[one] for one in VOTERS), "--data-dir=data",
                                 f"--peer-cert=certs/{name}.pem", f"--peer-key=certs/{name}.key",
                                 "--peer-ca=certs/peer-ca.pem", *flags, program=[self.options.node], cwd=self.folder)
            return
        addresses = [f"{loopback.LOCALHOST}:{self.links[one].port}" if one in VOTERS and name.startswith("far")
                     else self.all[one].client for one in UPSTREAMS[name]]
        self.all[name].start_replica(addresses, "--ca=certs/client-ca.pem", "--token-file=replica.token", *flags,
                                     program=[self.options.node], cwd=self.folder)

    @contextlib.contextmanager
    def out_of_service(self, name: str) -> Iterator[subprocess.Popen[bytes]]:
        self.processes = {other: process for other, process in self.all.items() if other != name}
        self.pauses[name].append([time.monotonic(), math.inf])
        yield self.all[name].process
        wait_for(self.all[name].is_ready, name)
        self.pauses[name][-1][1] = time.monotonic()
        self.processes = dict(self.all)

    def was_running(self, name: str, begin: float, end: float) -> bool:
        return all(end < stopped or resumed < begin for stopped, resumed in self.pauses[name])

    def restart(self, name: str) -> None:
        with self.out_of_service(name) as process:
            process.terminate()
            if status := process.wait():
                raise loopback.EndedError(name, status, self.all[name].log())
            self.start(name)

    def freeze(self, name: str) -> None:
        with self.out_of_service(name) as process:
            process.send_signal(signal.SIGSTOP)
            time.sleep(FROZEN_SECONDS)
            process.send_signal(signal.SIGCONT)

    def rotate_token(self) -> None:
        token = self.new_token("new")
        time.sleep(2)  # each process reads its files once a second
        self.use_token(token)
        time.sleep(2)
        self.new_token("old")  # revokes the former one

    def operate(self) -> None:
        """Returns when the tree is as configured again, or has had its time for that."""
        steps = [*(functools.partial(self.freeze, name) for name in FROZEN), functools.partial(self.rotate_token),
                 functools.partial(self.make_certificates), *(functools.partial(self.restart, name) for name in self.all)]
        end = time.monotonic() + self.options.seconds - HEALS_SECONDS
        for done, step in enumerate(steps):
            time.sleep(max(0, end - time.monotonic()) / (len(steps) - done))
            step()
        end = time.monotonic() + HEALS_SECONDS
        while self.misplaced() and time.monotonic() < end:
            time.sleep(1)

    def misplaced(self) -> list[str]:
        """As the voters see the tree."""
        reports = [report for name in VOTERS for report in self.all[name].ask(type="feed", kind="replicas").get("replicas", [])]
        reports.sort(key=lambda report: -report["reported_ms_ago"])
        tree = {report["name"]: report["upstream"] for report in reports if not report.get("silent")}
        return [f"{name} follows {tree.get(name, 'nobody')}" for name, wanted in UPSTREAMS.items() if tree.get(name) != wanted[0]]

    def problems(self) -> list[str]:
        loads = {name: self.all[name].log().count("has loaded") for name in UPSTREAMS}
        return self.misplaced() + [f"{name} has loaded its keys {count} times" for name, count in loads.items()
                                   if count > 1 + len(self.pauses[name])]
