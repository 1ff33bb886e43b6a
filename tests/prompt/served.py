"""A test case that runs the client against nodes of its own."""

import subprocess
import unittest
from typing import Any

from loopback import Node, Stack, start_cluster
from rig.programs import CLIENT, run


class Served(unittest.TestCase):
    def serve(self, count: int, *flags: str) -> list[Node]:
        self.stack = self.enterContext(Stack())
        self.nodes = start_cluster(self.stack, count, "--in-memory", "--request-timeout-ms=60000", *flags)
        self.connect = self.nodes[0].client
        self.client("read", "none")
        return self.nodes

    def command(self, *words: object) -> list[str]:
        return [CLIENT, "--connect", self.connect, "--timeout-ms=60000", *map(str, words)]

    def client(self, *words: object, status: int = 0, given: str = "") -> str:
        """Returns stdout, and keeps stderr in `errors`."""
        done = run(*self.command(*words), given=given, status=status)
        self.errors = done.stderr
        return done.stdout

    def spawn(self, *words: object, **options: Any) -> "subprocess.Popen[str]":
        process = self.enterContext(subprocess.Popen(self.command(*words), text=True, **options))
        self.addCleanup(process.kill)
        return process
