"""tools/demo starts the nodes that are missing, and reports three nodes only if three serve."""
import contextlib
import os
import pathlib
import random
import shutil
import signal
import socket
import unittest

from loopback import Stack, wait_for
from rig.programs import CLIENT, run, temporary_folder, write_program

RUNNING = "A cluster of three nodes is running"


def free_hundred():
    """Returns a replacement for the 74 in the demo's ports, so that a demo on this machine is left alone."""
    for hundred in random.sample(range(100, 320), 50):
        with contextlib.suppress(OSError), Stack() as stack:
            for port in 10, 11, 12, 20, 21, 22, 30, 31, 32:
                stack.port(hundred * 100 + port)
            return hundred
    raise RuntimeError("no free ports")


class Demo(unittest.TestCase):
    def setUp(self):
        self.top, self.hundred = temporary_folder(self), free_hundred()
        self.state = self.top / "state/tidemark-demo"
        shutil.copytree("tools", self.top / "tools")
        script = pathlib.Path("tools/demo").read_text(encoding="utf-8")
        write_program(self.top / "tools/demo", script.replace("127.0.0.1:74", f"127.0.0.1:{self.hundred}"))
        for name, text in {"tools/setup": "", "tools/bazel": f"[ $1 != info ] || echo '{os.getcwd()}'"}.items():
            write_program(self.top / name, f"#!/bin/sh\n{text}\n")
        self.addCleanup(self.demo, "stop")

    def demo(self, *words, status=0):
        return run(self.top / "tools/demo", *words, status=status, env={"XDG_STATE_HOME": str(self.top / "state")})

    def client(self, number, *words):
        return run(CLIENT, "--connect", f"127.0.0.1:{self.hundred}{number}1", "--ca", self.state / "certs/client-ca.pem",
                   "--token-file", self.state / "token", *words).stdout

    def pids(self):
        return [int((self.state / f"n{number}.pid").read_text()) for number in (1, 2, 3)]

    def kill(self, pid):
        os.kill(pid, signal.SIGKILL)
        wait_for(lambda: not os.path.exists(f"/proc/{pid}/exe") and self.is_free(30), "the end of the node")

    def is_free(self, port):
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", self.hundred * 100 + port)):
            return True
        return False

    def assert_fails_while_the_port_is_taken(self, number):
        with socket.create_server(("127.0.0.1", self.hundred * 100 + number * 10)):
            done = self.demo(status=1)
        self.assertIn(f"n{number} has ended", done.stderr)
        self.assertNotIn(RUNNING, done.stdout)

    def test_a_later_call_starts_only_the_missing_node_and_keeps_the_data(self):
        self.assert_fails_while_the_port_is_taken(1)
        self.assertIn(RUNNING, self.demo().stdout)
        self.client(1, "write", "x", "kept")
        *others, killed = self.pids()
        self.kill(killed)
        self.assert_fails_while_the_port_is_taken(3)
        self.assertIn(RUNNING, self.demo().stdout)
        self.assertEqual(self.pids()[:2], others)
        self.assertIn("kept", self.client(3, "read", "x"))


if __name__ == "__main__":
    unittest.main()
