"""The fleet of `replicas_run.py --day`, and what its operator does to it.

Three voters feed two replicas in each of two regions, and these feed the eight sidecars of their region. All use
TLS and access tokens. In the first region the two are pods behind a TCP load balancer. The second region is behind
a link with a round trip of 150 ms and 10 Mbit/s.
"""
import argparse
import concurrent.futures
import contextlib
import functools
import http.client
import io
import json
import math
import signal
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import loopback
from balancer import Balancer
from loopback import wait_for

Json = dict[str, Any]

VOTERS = ["n1", "n2", "n3"]
UPSTREAMS = {f"{region}{i}": [f"n{1 + i}", f"n{4 - i}", "n1"] for region in ("near", "far") for i in (1, 2)}
PODS, ADDED_PODS = ["near1", "near2"], {"near3": ["n2", "n3"], "near4": ["n3", "n2"]}
BALANCED_SIDECARS = [f"near-s{i}" for i in range(8)]
UPSTREAMS |= {name: ["balancer", "n2"] for name in BALANCED_SIDECARS}
UPSTREAMS |= {f"far-s{i}": [f"far{1 + i % 2}", f"far{2 - i % 2}", "n2"] for i in range(8)}
NODES_TO_FREEZE = ["n2", "far1", "near-s0"]
FROZEN_SECONDS = 7
HEAL_TIMEOUT_SECONDS = 60
RECOVERY_TIMEOUT_SECONDS = 30
SLOW_BYTES_PER_S = 100_000
AVOID_SLOW_LINK_SECONDS = 40
VALUES_PER_PADDED_VALUE = 200  # values
PADDING = "v" * 1_000_000


class LongLink(loopback.Relay):
    """Shares its bandwidth with `other`."""

    def __init__(self, target: int, other: "LongLink | None") -> None:
        super().__init__(target)
        self.delay = self.delay_back = 0.075
        self.connect_delay, self.bytes_per_s = 0.15, 10e6 / 8
        if other:
            self._lock, self._link_free_at = other._lock, other._link_free_at


def becomes_true_within(seconds: float, condition: Callable[[], bool]) -> bool:
    end = time.monotonic() + seconds
    while not condition() and time.monotonic() < end:
        time.sleep(0.5)
    return time.monotonic() < end


@contextlib.contextmanager
def repeating(action: Callable[[], object], interval: float) -> Iterator[None]:
    stopped = threading.Event()

    def repeat() -> None:
        while not stopped.wait(interval):
            action()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            stopped.set()
    running.result()


def without_padding(fields: Json) -> Json:
    value = fields.get("value")
    return fields | {"value": value[0]} if isinstance(value, list) and value[1:] == [PADDING] else fields


class SecureNode(loopback.Node):
    """Each thread has a connection to it. Some values are written with a padding, which the caller does not see."""

    is_padding_enabled = True

    def __init__(self, stack: loopback.Stack, name: str, tls: ssl.SSLContext, token: str) -> None:
        super().__init__(stack, name)
        self.tls, self.token = tls, token
        self.connections: dict[tuple[int, int], io.BufferedRWPair] = {}

    def ask(self, **body: Any) -> Json:
        if self.is_padding_enabled and body.get("value", 1) % VALUES_PER_PADDED_VALUE == 0:
            body["value"] = [body["value"], PADDING]
        connection_key = threading.get_ident(), self.process.pid
        if not (connection := self.connections.pop(connection_key, None)):
            plain = socket.create_connection((self.host, self.client_port), loopback.TIMEOUT)
            with self.tls.wrap_socket(plain, server_hostname="localhost") as secure:
                connection = secure.makefile("rwb")
            self.exchange(connection, {"type": "auth", "token": self.token})
        reply = self.exchange(connection, body)
        self.connections[connection_key] = connection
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

    def connect_http(self, port: int) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self.host, port, timeout=15, context=self.tls)

    def passes_probe(self) -> bool:
        with contextlib.suppress(OSError), contextlib.closing(self.connect_http(self.http_port)) as connection:
            connection.request("GET", "/readyz")
            return connection.getresponse().status == 200
        return False

    def can_write(self) -> bool:
        return self.ask(type="write", key="other/small", value=1)["type"] == "write_ok"


class Regions:
    def __init__(self, stack: loopback.Stack, options: argparse.Namespace) -> None:
        self.folder, self.options = stack.dir, options
        self.make_certificates()
        self.use_token(self.new_token("old"))
        tls, token = ssl.create_default_context(cafile=self.folder / "certs/client-ca.pem"), self.new_token("app")
        self.all_nodes = {name: SecureNode(stack, name, tls, token) for name in [*VOTERS, *UPSTREAMS]}
        self.processes = dict(self.all_nodes)  # those that clients use
        self.downtimes: dict[str, list[list[float]]] = {name: [] for name in self.all_nodes}
        self.spare_pods = {name: SecureNode(stack, name, tls, token) for name in ADDED_PODS}
        self.findings: list[str] = []
        self.balancer, self.http_balancer = (stack.enter_context(contextlib.closing(Balancer())) for _ in range(2))
        self.pod_links = {(pod, name): stack.enter_context(contextlib.closing(loopback.Relay(self.all_nodes[name].client_port)))
                          for pod in PODS for name in VOTERS}
        self.long_links: dict[str, LongLink] = {}
        for name in VOTERS:
            link = LongLink(self.all_nodes[name].client_port, self.long_links.get("n1"))
            self.long_links[name] = stack.enter_context(contextlib.closing(link))
            self.start(name, "--bootstrap")
        for name, process in self.all_nodes.items():
            if name in UPSTREAMS:
                self.start(name)
            wait_for(process.is_ready, name)
            if name in PODS:
                self.add_to_balancers(process)

    def add_to_balancers(self, pod: SecureNode) -> None:
        self.balancer.probes_by_port[pod.client_port] = self.http_balancer.probes_by_port[pod.http_port] = pod.passes_probe
        wait_for(lambda: pod.client_port in self.balancer.ready_ports, pod.name)

    def upstream_address(self, name: str, upstream: str) -> str:
        relay = self.long_links.get(upstream) if name.startswith("far") else self.pod_links.get((name, upstream))
        if upstream == "balancer":
            relay = self.balancer
        return f"{loopback.LOCALHOST}:{relay.port}" if relay else self.all_nodes[upstream].client

    def expect(self, condition: bool, finding: str) -> None:
        if not condition:
            self.findings.append(finding)

    def run_node_command(self, *arguments: str) -> str:
        return subprocess.run([self.options.node, *arguments], cwd=self.folder, check=True, capture_output=True,
                              text=True).stdout

    def make_certificates(self) -> None:
        self.run_node_command("certs", "certs", *VOTERS, *UPSTREAMS, *ADDED_PODS)

    def new_token(self, name: str) -> str:
        return self.run_node_command("token", "tokens", name, "write").strip()

    def use_token(self, token: str) -> None:
        (self.folder / "next").touch(0o600)
        (self.folder / "next").write_text(token)
        (self.folder / "next").replace(self.folder / "replica.token")

    def start(self, name: str, *flags: str) -> None:
        flags += (f"--client-cert=certs/{name}-client.pem", f"--client-key=certs/{name}-client.key", "--tokens=tokens")
        if name in VOTERS:
            self.all_nodes[name].start("--cluster", loopback.members(self.all_nodes[peer] for peer in VOTERS), "--data-dir=data",
                                       f"--peer-cert=certs/{name}.pem", f"--peer-key=certs/{name}.key",
                                       "--peer-ca=certs/peer-ca.pem", *flags, program=[self.options.node], cwd=self.folder)
            return
        addresses = [self.upstream_address(name, peer) for peer in (UPSTREAMS | ADDED_PODS)[name]]
        flags += ("--http-max-connection-age-ms=30s",)  # as in the Helm chart
        self.all_nodes[name].start_replica(addresses, "--ca=certs/client-ca.pem", "--token-file=replica.token", *flags,
                                           program=[self.options.node], cwd=self.folder)

    @contextlib.contextmanager
    def out_of_service(self, name: str) -> Iterator[subprocess.Popen[bytes]]:
        self.processes = {other: process for other, process in self.all_nodes.items() if other != name}
        self.downtimes[name].append([time.monotonic(), math.inf])
        yield self.all_nodes[name].process
        wait_for(self.all_nodes[name].is_ready, name)
        self.downtimes[name][-1][1] = time.monotonic()
        self.processes = dict(self.all_nodes)

    def was_running(self, name: str, begin: float, end: float) -> bool:
        return all(end < stopped or resumed < begin for stopped, resumed in self.downtimes[name])

    def restart(self, name: str) -> None:
        with self.out_of_service(name) as process:
            process.terminate()
            if status := process.wait():
                raise loopback.ProcessExitedError(name, status, self.all_nodes[name].log())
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

    def cut_off_pod(self) -> None:
        pod, sidecars = self.all_nodes[PODS[0]], [self.all_nodes[name] for name in BALANCED_SIDECARS]
        with self.out_of_service(pod.name):
            for name in VOTERS:
                self.pod_links[pod.name, name].flows.clear()
            wait_for(lambda: pod.client_port not in self.balancer.ready_ports, "the probe to fail")
            self.expect(becomes_true_within(RECOVERY_TIMEOUT_SECONDS,
                                            lambda: all(sidecar.can_write() and sidecar.passes_probe()
                                                        for sidecar in sidecars)),
                        "a sidecar has not recovered from a pod that is cut off")
            self.expect(any("which is replaced" in sidecar.log() for sidecar in sidecars),
                        "no sidecar has replaced a connection")
            for name in VOTERS:
                self.pod_links[pod.name, name].flows.set()

    def slow_down_link(self) -> None:
        name = PODS[1]
        first, *others = UPSTREAMS[name]
        SecureNode.is_padding_enabled = False  # no forwarded read could fetch such a value in time
        write = functools.partial(self.all_nodes["n1"].ask, type="write", key="other/large", value="v" * (SLOW_BYTES_PER_S // 2))
        with repeating(write, 0.2):
            wait_for(lambda: self.all_nodes["n1"].ask(type="status", meta=True)["data_bytes"] < len(PADDING), "small values")
            wait_for(lambda: self.upstreams_by_replica().get(name) == first, "the first choice")
            self.pod_links[name, first].bytes_per_s = SLOW_BYTES_PER_S
            self.expect(becomes_true_within(RECOVERY_TIMEOUT_SECONDS,
                                            lambda: self.upstreams_by_replica().get(name) in others),
                        f"{name} has stayed on a slow link")
            self.expect(not becomes_true_within(AVOID_SLOW_LINK_SECONDS,
                                                lambda: self.upstreams_by_replica().get(name) == first),
                        f"{name} is back on a slow link")
        self.pod_links[name, first].bytes_per_s = math.inf
        SecureNode.is_padding_enabled = True

    def double_pods(self) -> None:
        """Meanwhile, applications read over HTTP, on connections that they keep for as long as they may."""
        node = self.all_nodes["n1"]
        connections = [node.connect_http(self.http_balancer.port) for _ in range(24)]

        def share_of_added() -> float:
            served_by = []
            for connection in connections:
                connection.request("GET", "/v1/keys/other/small",
                                   headers={"Authorization": f"Bearer {node.token}", "Tidemark-Session": "new"})
                response = connection.getresponse()
                self.expect(response.status == 200, f"a read through the balancer has failed: {response.read()!r}")
                served_by.append(response.getheader("Tidemark-Served-By"))
            return sum(name in ADDED_PODS for name in served_by) / len(served_by)

        share_of_added()
        end = time.monotonic() + 60
        with repeating(share_of_added, 0.5):
            for name, pod in self.spare_pods.items():
                self.all_nodes[name] = pod
                self.start(name)
                self.add_to_balancers(pod)
            time.sleep(max(0, end - time.monotonic()))
        share = share_of_added()
        print(f"A minute after the pods were doubled, the new ones serve {share:.0%} of the reads.", flush=True)
        self.expect(share >= 1 / 3, "the new pods serve too few reads")

    def run_day(self) -> None:
        steps = [*(functools.partial(self.freeze, name) for name in NODES_TO_FREEZE), functools.partial(self.rotate_token),
                 functools.partial(self.make_certificates), *(functools.partial(self.restart, name) for name in self.all_nodes)]
        end = time.monotonic() + self.options.seconds - HEAL_TIMEOUT_SECONDS
        self.cut_off_pod()
        self.slow_down_link()
        for done, step in enumerate(steps):
            time.sleep(max(0, end - time.monotonic()) / (len(steps) - done))
            step()
        becomes_true_within(HEAL_TIMEOUT_SECONDS, lambda: not self.upstream_problems())
        self.findings += self.upstream_problems()
        self.double_pods()

    def upstreams_by_replica(self) -> dict[str, str]:
        """The upstream of each replica, as the voters see it."""
        reports = [report for name in VOTERS
                   for report in self.all_nodes[name].ask(type="feed", kind="replicas").get("replicas", [])]
        reports.sort(key=lambda report: -report["reported_ms_ago"])
        return {report["name"]: report["upstream"] for report in reports if not report.get("silent")}

    def upstream_problems(self) -> list[str]:
        tree = self.upstreams_by_replica()
        return [f"{name} follows {tree.get(name, 'nobody')}" for name, preferred in UPSTREAMS.items()
                if tree.get(name) not in (PODS if name in BALANCED_SIDECARS else preferred[:1])]

    def problems(self) -> list[str]:
        load_counts = {name: self.all_nodes[name].log().count("has loaded") for name in UPSTREAMS}
        return self.findings + [f"{name} has loaded its keys {count} times"
                                for name, count in load_counts.items() if count > 1 + len(self.downtimes[name])]
