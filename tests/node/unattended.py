"""What the tests of this folder share."""
import datetime
import shutil
import subprocess
import unittest

import loopback
from loopback import wait_for
from rig.programs import CLIENT, run
from rig.web import ask

HOUR = 3600


def until(seconds: float) -> str:
    """Returns the flag for so many seconds from now, in a zone other than UTC."""
    now = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=-5)))
    return "--bootstrap-until=" + (now + datetime.timedelta(seconds=seconds)).isoformat()


def get(address: str, target: str, **headers: str) -> tuple[int, str]:
    return ask(f"http://{address}{target}", headers=headers)[:2]


def await_members(*nodes: loopback.Node) -> None:
    wait_for(lambda: all(get(node.http, "/readyz?member=true")[0] == 200 for node in nodes), "ready members")


def await_log(node: loopback.Node, text: str) -> None:
    wait_for(lambda: text in node.log(), text)


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = self.enterContext(loopback.Stack())
        self.dir = self.stack.dir

    def nodes(self, count: int) -> list[loopback.Node]:
        return [loopback.Node(self.stack, f"n{i + 1}") for i in range(count)]

    def serve(self, node: loopback.Node, cluster: list[loopback.Node], *flags: object, volume: str = "") -> None:
        node.start("--cluster", loopback.members(cluster), "--data-dir", self.dir / (volume or node.name), *flags)

    def cluster(self, count: int, *flags: object) -> list[loopback.Node]:
        nodes = self.nodes(count)
        for node in nodes:
            self.serve(node, nodes, until(HOUR), *flags)
        await_members(*nodes)
        return nodes

    def lose_volume(self, node: loopback.Node) -> None:
        node.kill()
        shutil.rmtree(self.dir / node.name)

    def exits(self, status: int, *command: object, **variables: str) -> subprocess.CompletedProcess[str]:
        return run(*command, status=status, env=variables)

    def client(self, node: loopback.Node, *words: object, status: int = 0) -> subprocess.CompletedProcess[str]:
        return self.exits(status, CLIENT, "--connect", node.client, *words)

    def assert_no_cluster(self, node: loopback.Node) -> None:
        self.assertEqual(node.ask(type="write", key="k", value=0).get("reason"), "not_bootstrapped")

    def need_namespaces(self) -> None:
        if subprocess.run(["unshare", "-rmpf", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("this user may not create namespaces")
