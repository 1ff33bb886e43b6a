"""Ctrl-C at a terminal must stop the shell script around the client or the harness, so they must die of the signal."""

import itertools
import os
import pty
import signal
import socket
import unittest

from rig.programs import CLIENT, HARNESS, temporary_folder, write_program


class Interrupt(unittest.TestCase):
    def setUp(self):
        self.folder = temporary_folder(self)

    def start(self, *command):
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            os.chdir(self.folder)
            os.execve(command[0], command, {**os.environ, "TMPDIR": str(self.folder / "tmp")})
        self.addCleanup(os.close, self.terminal)

    def interrupt(self, is_typed):
        if is_typed:
            os.write(self.terminal, b"\x03")
        else:
            os.kill(self.pid, signal.SIGINT)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1]), -signal.SIGINT if is_typed else 130)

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
