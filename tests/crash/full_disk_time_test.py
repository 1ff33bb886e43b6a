"""Measures how long a full disk delays a node's reads, and how long the node takes to notice free space."""

import json
import pathlib
import socket
import subprocess
import unittest

from idle_clock import IdleClock
from loopback import NODE, TIMEOUT, Node, Stack, members

UNSHARE = ["unshare", "--user", "--map-root-user", "--mount"]
ON_SMALL_DISK = [*UNSHARE, "sh", "-c", 'mount -t tmpfs -o size=16m tmpfs "$0" && exec "$@"']
SLACK_MS = 400  # for the steps of the clock that messages take


class FullDisk(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(Stack())
        self.clock, self.node, disk = IdleClock(stack.dir), Node(stack, "n1"), stack.dir / "disk"
        disk.mkdir()
        self.node.start("--cluster", members([self.node]), "--bootstrap", "--data-dir", disk / "n1",
                        "--segment-bytes=65536", "--max-line-bytes=16384",
                        program=[*ON_SMALL_DISK, disk, NODE], env=self.clock.env)
        self.assertEqual(self.write()["type"], "write_ok")
        self.filler = pathlib.Path(f"/proc/{self.node.process.pid}/root{disk.resolve()}/filler")
        self.assertRaisesRegex(OSError, "No space", self.filler.write_bytes, bytes(16 << 20))
        self.assertIn("no_room", (self.write().get("reason") for _ in range(2000)))

    def ask(self, **body):
        """Keeps the time that the reply took in `took_ms`."""
        with socket.create_connection((self.node.host, self.node.client_port), TIMEOUT) as connection:
            connection.sendall(json.dumps({"body": {"msg_id": 1, **body}}).encode() + b"\n")
            self.took_ms = self.clock.run_until_readable(connection)
            with connection.makefile("rb") as replies:
                return json.loads(replies.readline())["body"]

    def write(self):
        return self.ask(type="write", key="x", value="v" * 10_000)

    def test_a_leader_with_a_full_disk_serves_a_read_at_once(self):
        self.assertEqual(self.ask(type="read", key="x")["type"], "read_ok")
        self.assertLess(self.took_ms, SLACK_MS)

    def test_a_node_accepts_writes_a_second_after_space_is_freed(self):
        self.clock.run_for(400)  # the work that follows the last write would also find the space
        self.filler.unlink()
        self.clock.run_for(1000)
        self.assertEqual(self.write()["type"], "write_ok")
        self.assertLess(self.took_ms, SLACK_MS)


if __name__ == "__main__":
    if subprocess.run([*UNSHARE, "true"], check=False).returncode == 0:
        unittest.main()
    else:
        print("SKIPPED: this needs namespaces for users and mounts")
