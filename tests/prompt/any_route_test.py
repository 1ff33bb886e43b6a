"""Each command works if the first address is dead or a read replica. Runs with a private /etc/hosts."""

import socket
import subprocess
import unittest

import command_table
from loopback import TIMEOUT, Node, Stack, members, wait_for
from rig import namespaces
from rig.programs import CLIENT, ENVIRONMENT, run

NAME = "kv.test"


class AnyRoute(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(Stack())
        self.folder = stack.dir
        hosts = f"127.0.3.1 {NAME}\n127.0.3.2 {NAME}\n"
        for name, text in {"hosts": hosts, "host.conf": "multi on\n", "nsswitch.conf": "hosts: files\n"}.items():
            (self.folder / name).write_text(text)
            run("mount", "--bind", self.folder / name, f"/etc/{name}")
        _dead, alive = (found[4][0] for found in socket.getaddrinfo(NAME, 1, type=socket.SOCK_STREAM))
        self.node, self.replica = Node(stack, "n1", host=alive), Node(stack, "r1")
        self.node.start("--cluster", members([self.node]), "--bootstrap", "--in-memory", "--request-timeout-ms=60000")
        self.replica.start_replica([self.node.client], "--request-timeout-ms=60000")
        wait_for(lambda: self.replica.ask(type="write", key="k", value=1)["type"] == "write_ok")
        self.name = f"{NAME}:{self.node.client_port}"

    def client(self, endpoints, *words):
        command_table.prepare(self.node, self.folder)
        return subprocess.run([CLIENT, "--connect", endpoints, "--timeout-ms=60000", *words], cwd=self.folder, check=False,
                              env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, timeout=TIMEOUT)

    def test_each_command_ends_as_at_the_node_itself(self):
        for words in command_table.lines():
            expected = self.client(self.node.client, *words).returncode
            for route in self.name, f"{self.replica.client},{self.node.client}", f"{self.replica.client},{self.name}":
                with self.subTest(words=words, route=route):
                    done = self.client(route, *words)
                    reports_dead_address = words == ["status"] and NAME in route
                    self.assertEqual(done.returncode, 1 if reports_dead_address else expected, done.stderr)

        # After `use`, a command stays at the node that the user has chosen.
        done = self.client(f"{self.replica.client},{self.node.client}", "-c", "use r1; members add n2 127.0.0.1:1 --learner")
        self.assertIn(b"r1 is a read replica", done.stdout)
        self.assertEqual(len(self.node.ask(type="members")["members"]), 1)


if __name__ == "__main__":
    namespaces.enter("--mount", programs=["mount"])
    unittest.main()
