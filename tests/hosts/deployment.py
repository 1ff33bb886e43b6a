"""The steps that the tests of the manual share: the packages, the installation guide's cluster, and an application."""

import functools
import json
import os
import pathlib
import shlex
import shutil
import stat
import subprocess
import tempfile
import unittest

from loopback import wait_for
from manual import block, filled, section
from rig.host_files import HOME
from rig.hosts import Host
from rig.pages import TOP

EXAMPLE_CLUSTER = "n1=10.0.0.1,n2=10.0.0.2,n3=10.0.0.3"
SECRETS = (".key", ".token", ".token.new", "tokens")


@functools.cache
def dist() -> pathlib.Path:
    folder = pathlib.Path(tempfile.mkdtemp())
    subprocess.run([TOP / "tools/package", "--programs", TOP, folder], check=True, stdout=subprocess.DEVNULL)
    return folder


@functools.cache
def earlier_dist() -> pathlib.Path:
    """The folder in RELEASED_DIST, or else today's package with a lower version, so that apt has something to upgrade."""
    if released := os.environ.get("RELEASED_DIST"):
        return pathlib.Path(released)
    folder = pathlib.Path(tempfile.mkdtemp())
    subprocess.run(["sh", "-ec", """dpkg-deb --raw-extract "$0"/*.deb tree
                    sed -i '/^Version:/c Version: 0.0.1' tree/DEBIAN/control
                    dpkg-deb -Znone --build tree . >/dev/null; rm -r tree""", dist()], cwd=folder, check=True)
    return folder


def copy_dist(folder: pathlib.Path, host: Host) -> None:
    (target := host.files / HOME / "dist").mkdir(exist_ok=True)
    for file in folder.iterdir():
        (target / file.name).unlink(missing_ok=True)
        # Links spare the memory that holds the hosts' files.
        (os.link if file.stat().st_dev == target.stat().st_dev else shutil.copy)(file, target / file.name)


def as_tidemark(text: str) -> str:
    """For a page that names the user. The commands run in /tmp."""
    return f"cd /tmp && sudo -u tidemark bash -c {shlex.quote(text)}"


class Shop:
    """Runs shop.py on a host, and reads its reports."""

    def __init__(self, host: Host, addresses: list[str]) -> None:
        self.host = host
        self._reports = host.files / "tmp/reports"
        shutil.copy(pathlib.Path(__file__).with_name("shop.py"), host.files / HOME)
        shutil.copy(next(dist().glob("tidemark-*.whl")), host.files / HOME / "tidemark.whl")
        with self._reports.open("a") as output:
            host.start(f"PYTHONPATH=tidemark.whl python3 shop.py {' '.join(addresses)}", stdout=output)

    def reports(self, kind: str) -> list[tuple[int, str]]:
        rows = (line.split() for line in self._reports.read_text().split("\n")[:-1])
        return [(int(number), detail) for said, number, detail in rows if said == kind]

    def written(self) -> dict[int, str]:
        """Returns the number and the session token of each acknowledged write."""
        return dict(self.reports("written"))

    def works_at(self, *hosts: Host) -> None:
        """Waits until each host has served a write that begins after this call."""
        under_way = max(self.written(), default=0) + 1
        for host in hosts:
            wait_for(lambda host=host: any(number > under_way and at == host.address for number, at in self.reports("fresh")),
                     f"the application's read at {host.name}")


class Deployment(unittest.TestCase):
    """`own` is the operator's machine, and `nodes` has the host of each node id."""

    def setUp(self) -> None:
        self.dist = dist()
        self.hosts: list[Host] = []
        self.nodes: dict[str, Host] = {}
        self.uses_systemd = True
        self.has_passed = False

    def tearDown(self) -> None:
        for host in self.hosts:
            if host.runs and not self.has_passed:
                print(f"--- {host.name}\n{host.attempt('sudo journalctl -o cat _TRANSPORT=stdout -n 20')[1]}", flush=True)
            host.destroy()

    def bare_host(self, name: str, address: str) -> Host:
        self.hosts.append(Host(name, address))
        return self.hosts[-1]

    def host(self, name: str, address: str) -> Host:
        host = self.bare_host(name, address)
        copy_dist(self.dist, host)
        self.assertIn("ok at index", host.type(block("install#the-package", "apt install")))
        return host

    def prepare_own_machine(self) -> None:
        self.own = self.host("own", "10.0.0.100")
        self.own.type(section("install#certificates-and-access-tokens"))

    def copy_node_files(self, node: str, host: Host) -> None:
        self.own.copy(f"tokens certs/peer-ca.pem certs/{node}.* certs/{node}-client.*", host)

    def configure(self, node: str, host: Host, text: str, cluster: str = EXAMPLE_CLUSTER) -> None:
        self.copy_node_files(node, host)
        host.type(filled(text, {"id=n1 address=10.0.0.1": f"id={node} address={host.address}", EXAMPLE_CLUSTER: cluster}))
        self.nodes[node] = host
        self.check_secrets()

    def install_cluster(self, *later_addresses: str) -> None:
        self.prepare_own_machine()
        for number in "123":
            host = self.host(f"db{number}", f"10.0.0.{number}")
            self.configure(f"n{number}", host, section("install#on-each-machine"))
            host.type(section("install#the-first-start"))
        self.use_cluster(*later_addresses)

    def use_cluster(self, *later_addresses: str) -> None:
        self.assertIn('"new"', self.own.type(section("install#use-it")))
        self.own.type(block("security#rights-per-prefix"))
        self.install_tokens("shop.token")
        self.start_shop(*later_addresses)

    def accepts(self, host: Host, token_file: str) -> bool:
        return self.own.succeeds(f"tidemark --connect {host.address} --token-file {token_file} members")

    def install_tokens(self, token_file: str, *replicas: Host, is_valid: bool = True) -> None:
        hosts = [*self.nodes.values(), *replicas]
        for host in hosts:
            self.own.copy("tokens", host)
            host.type(block("security#renewing-and-revoking", " tokens"))
        for host in hosts:
            wait_for(lambda host=host: self.accepts(host, token_file) == is_valid, f"the reload at {host.name}")
        self.check_secrets()

    def start_shop(self, *later_addresses: str) -> None:
        host = self.bare_host("shop", "10.0.0.50")
        self.own.copy("certs/client-ca.pem shop.token", host)
        self.shop = Shop(host, [node.address for node in self.nodes.values()] + list(later_addresses))
        self.await_health()

    def check_secrets(self) -> None:
        readable = [f"{host.name}:/{file.relative_to(host.files)}" for host in self.hosts for folder in ("etc", HOME)
                    for file in (host.files / folder).rglob("*")
                    if file.name.endswith(SECRETS) and file.stat().st_mode & stat.S_IROTH]
        self.assertEqual(readable, [], "everybody can read these files")

    def check_service(self, host: Host, service: str = "tidemark") -> None:
        """The service must start after a reboot, and its next start must not get the options of the first."""
        state = host.attempt(f"sudo systemctl is-enabled {service}; find /run -maxdepth 1 -name tidemark.env")[1]
        self.assertEqual(state, "enabled\n", f"{service} on {host.name}")

    def await_health(self) -> None:
        """Each recipe ends here, so this also checks what the recipe has left on the machines."""
        self.check_secrets()
        if self.uses_systemd:
            for host in self.nodes.values():
                self.check_service(host)
        self.shop.works_at(*self.nodes.values())
        self.await_output(self.own, "tidemark health", f"healthy: {len(self.nodes)} of {len(self.nodes)} voters")
        self.own.type("tidemark members --wait")

    def await_output(self, host: Host, command: str, words: str) -> str:
        try:
            return wait_for(lambda: words in (output := host.attempt(command)[1]) and output)
        except TimeoutError:
            self.fail(f"on {host.name}, {command} does not print {words!r}, but:\n{host.attempt(command)[1]}")

    def lost_writes(self) -> set[int]:
        written = self.shop.written()
        # After a write of its own, a session's export has every acknowledged write.
        self.own.type("rm -f keys.jsonl; tidemark -c 'write checked 1; export keys.jsonl'")
        rows = map(json.loads, self.own.type("cat keys.jsonl").splitlines())
        stored = {row["key"]: row["value"] for row in rows}
        return {number for number in written if stored.get(f"shop/{number}") != number}

    def finish(self, may_be_lost: frozenset[int] | set[int] = frozenset()) -> None:
        self.await_health()
        self.assertEqual(self.lost_writes() - may_be_lost, set())
        self.assertEqual(self.shop.reports("stale"), [])
        self.has_passed = True
