"""Clusters of `node serve` on the loopback interface, whose nodes can be cut off and whose disks can be filled."""
import contextlib
import json
import os
import pathlib
import re
import select
import shutil
import socket
import subprocess
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any

NODE = os.environ.get("NODE_PROGRAM", "node/node")
HAPROXY = shutil.which("haproxy", path="/usr/sbin:/usr/bin")
TIMEOUT = 120  # seconds; only a test that fails waits so long
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# Nothing but its own process sees this disk.
ON_A_SMALL_DISK = ["unshare", "-Urm", "sh", "-c", 'mount -t tmpfs -o size=16m disk "$0" && exec "$@"']


def wait_for(condition: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.05)
    return result


def own_address() -> str:
    """Returns a loopback address that nobody else uses, so all of its ports are free."""
    return "127." + ".".join(str(1 + byte % 250) for byte in os.urandom(3))


def ask(url: str, method: str = "GET", value: Any = None, headers: dict[str, str] | None = None) -> tuple[int, str, Any]:
    """Returns the status, the body and the headers. The status is 0 if nobody listens."""
    body = None if value is None else json.dumps(value).encode()
    try:
        response = DIRECT.open(urllib.request.Request(url, body, headers or {}, method=method), timeout=TIMEOUT)
    except urllib.error.HTTPError as error:
        response = error
    except OSError:
        return 0, "", None
    with response:
        return response.status, response.read().decode(), response.headers


class Relay:
    """Passes connections on to a node's port for peers. While `open` is not set, their bytes wait."""

    def __init__(self, address: str):
        self.address = address
        self.delay_s = 0.0
        self.open = threading.Event()
        self.open.set()
        self.listening = socket.create_server((address, 7413))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with contextlib.suppress(OSError), self.listening:
            while True:
                threading.Thread(target=self.carry, args=[self.listening.accept()[0]], daemon=True).start()

    def carry(self, near: socket.socket) -> None:
        with contextlib.suppress(OSError), near, socket.create_connection((self.address, 7412)) as far:
            for end in near, far:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for source in select.select([near, far], [], [])[0]:
                    self.open.wait()
                    time.sleep(self.delay_s)
                    if not (data := source.recv(1 << 16)):
                        return
                    (far if source is near else near).sendall(data)

    def close(self) -> None:
        self.open.set()
        self.listening.shutdown(socket.SHUT_RDWR)


class Node:
    def __init__(self, name: str, folder: pathlib.Path):
        self.name, self.address, self.folder = name, own_address(), folder
        self.url = f"http://{self.address}:7410"
        self.relay = Relay(self.address)
        self.headers: dict[str, str] = {}
        folder.mkdir()

    def start(self, flags: Sequence[str], on_disk: bool, small_disk: bool, environment: dict[str, str]) -> None:
        command = [NODE, "serve", "--id", self.name, "--io-threads=2", *flags]
        command += [f"--{port}-listen={self.address}" for port in ("client", "peer", "http")]
        if small_disk:
            (self.folder / "disk").mkdir()
            command = [*ON_A_SMALL_DISK, f"{self.folder}/disk", *command, f"--data-dir={self.folder}/disk"]
            command += ["--segment-bytes=262144", "--max-line-bytes=65536"]
        else:
            command.append(f"--data-dir={self.folder}" if on_disk else "--in-memory")
        with (self.folder / "log").open("w") as log:
            self.process = subprocess.Popen(command, stderr=log, env=os.environ | environment)

    def log(self) -> str:
        return (self.folder / "log").read_text()

    def get(self, target: str, **headers: str) -> tuple[int, str, Any]:
        assert self.process.poll() is None, self.log()
        return ask(self.url + target, headers=self.headers | {name.replace("_", "-"): text for name, text in headers.items()})

    def put(self, key: str, value: Any) -> tuple[int, str, Any]:
        return ask(f"{self.url}/v1/keys/{key}", "PUT", value, self.headers)

    def send(self, request: dict) -> dict:
        with socket.create_connection((self.address, 7411), TIMEOUT) as connection, connection.makefile() as lines:
            connection.sendall(json.dumps(request | {"msg_id": 1}).encode() + b"\n")
            return json.loads(lines.readline())

    def metrics(self) -> dict[str, float]:
        """By name and labels, without `tidemark_`."""
        return {name: float(value) for name, value in re.findall(r"^tidemark_(.*) (\S+)$", self.get("/metrics")[1], re.MULTILINE)}

    def is_ready(self) -> bool:
        return self.get("/readyz")[0] == 200

    def fill_disk(self) -> pathlib.Path:
        ballast = pathlib.Path(f"/proc/{self.process.pid}/root{self.folder}/disk/ballast")
        with contextlib.suppress(OSError):
            ballast.write_bytes(bytes(16 << 20))
        return ballast


class Cluster(contextlib.ExitStack):
    """All nodes but the first are learners with `one_voter`, so that a busy machine cannot change the leader."""

    def __init__(self, names: Sequence[str] = ("n1", "n2", "n3"), flags: Sequence[str] = ("--bootstrap",), *,
                 one_voter: bool = False, on_disk: bool = False, small_disks: bool = False, tokens: bool = False,
                 environment: dict[str, str] | None = None):
        super().__init__()
        with contextlib.ExitStack() as until_started:
            until_started.push(self)
            self.dir = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
            self.nodes = [Node(name, self.dir / str(i)) for i, name in enumerate(names)]
            flags = [*flags, "--cluster=" + ",".join(f"{node.name}={node.address}:7413" for node in self.nodes)]
            if one_voter:
                flags.append("--learners=" + ",".join(names[1:]))
            if tokens:
                self.token = subprocess.check_output([NODE, "token", self.dir / "tokens", "test", "write"], text=True).strip()
                flags += [f"--tokens={self.dir}/tokens", "--insecure-network"]
            for node in self.nodes:
                self.callback(node.relay.close)
                node.headers = {"Authorization": f"Bearer {self.token}"} if tokens else {}
                node.start(flags, on_disk, small_disks, environment or {})
                self.ends(node.process)
            for node in self.nodes:
                wait_for(node.is_ready if "--bootstrap" in flags else lambda node=node: node.get("/livez")[0])
            until_started.pop_all()

    def ends(self, process: subprocess.Popen) -> None:
        self.callback(process.wait)
        self.callback(process.kill)

    def run(self, *command: str | pathlib.Path) -> None:
        """Starts a program that ends with the cluster. Its output goes to the test's log."""
        self.ends(subprocess.Popen(command, cwd=self.dir))

    def balance(self, manual: str) -> str:
        """Starts haproxy as the manual has it, but without TLS. Returns its URL."""
        addresses = {"9": own_address()} | {str(i + 1): node.address for i, node in enumerate(self.nodes)}
        (configuration,) = re.findall(r"```haproxy\n(.*?)```", manual, re.DOTALL)
        configuration = re.sub(r"10\.0\.0\.(\d)", lambda found: addresses[found[1]], configuration)
        (self.dir / "haproxy.cfg").write_text(re.sub(r" check-ssl ca-file \S+", "", configuration))
        self.run(HAPROXY, "-db", "-f", "haproxy.cfg")
        return f"http://{addresses['9']}:7410"
