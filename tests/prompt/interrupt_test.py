"""Ctrl-C at a terminal must stop the shell script around the client or the harness, so they must die of the signal."""

import itertools
import os
import signal
import socket
import unittest

from rig.programs import CLIENT, HARNESS, temporary_folder, write_program
from rig.terminal import Terminal


class Interrupt(unittest.TestCase):
    def setUp(self):
        self.folder = temporary_folder(self)

    def start(self, *command):
        env = {**os.environ, "TMPDIR": self.folder / "tmp"}
        self.terminal = self.enterContext(Terminal(command, controlling=True, cwd=self.folder, env=env))

    def interrupt(self, is_typed):
        if is_typed:
            self.terminal.press("\x03")
        else:
            self.terminal.process.send_signal(signal.SIGINT)
        self.assertEqual(self.terminal.process.wait(), -signal.SIGINT if is_typed else 130)

    def test_the_client(self):
        for words, is_typed in itertools.product([("export", "saved"), ("backup", "saved"), ("-c", "get x")], [True, False]):
            with self.subTest(words=words, is_typed=is_typed), socket.create_server(("127.0.0.1", 0)) as silent:
                self.start(CLIENT, f"--connect=127.0.0.1:{silent.getsockname()[1]}", "--timeout-ms=600000", *words)
                with silent.accept()[0]:
                    self.interrupt(is_typed)
                self.assertEqual(list(self.folder.iterdir()), [])

    def test_the_harness(self):
        (self.folder / "tmp").mkdir()
        os.mkfifo(self.folder / "started")
        node = self.folder / "node.sh"
        write_program(node, f"#!/bin/sh\nexec sleep 1000 3>'{self.folder}/started'\n")
        (self.folder / "stuck.jsonl").write_text('{"start": ["n1"]}\n')
        commands = [("replay", f"--node={node}", "stuck.jsonl"), ("run", f"--bin={node}", "--nodes=1", "--init-seconds=200")]
        for words, is_typed in itertools.product(commands, [True, False]):
            with self.subTest(words=words, is_typed=is_typed):
                self.start(HARNESS, *words)
                with (self.folder / "started").open() as alive:
                    self.interrupt(is_typed)
                    self.assertEqual(alive.read(), "")  # returns when the node has ended
                self.assertEqual(list((self.folder / "tmp").rglob("*.stderr")), [])


if __name__ == "__main__":
    unittest.main()
