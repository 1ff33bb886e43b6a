#!/usr/bin/env python3
"""Disturbs a follower while it loads a snapshot in place, that is, after dropping its old keys to make room.

Three voters run under a memory cap, and are filled until they refuse more data.
The cap is RLIMIT_DATA, which needs no privileges.
"""
import base64
import fcntl
import os
import pathlib
import random
import subprocess
import sys
import unittest
import urllib.error
import urllib.request

from rig.nodes import decided
from rig.programs import CLIENT

sys.dont_write_bytecode = True
from loopback import NODE, Node, Stack, members, wait_for

HELD_LOAD = pathlib.Path("tests/crash/held_load.so").resolve()
DROPS_KEYS = "in place. It is not ready until then"
# A backup at the loading node waits for as long as a test holds the load.
TIMEOUT_MS = "100000"
NOISE = base64.b64encode(random.Random(1).randbytes(150_000)).decode()


class LoadInPlace(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.lock = self.enterContext((self.stack.dir / "hold").open("w"))
        self.nodes = [Node(self.stack, name) for name in ("n1", "n2", "n3")]
        for node in self.nodes:
            self.start(node)
        self.acknowledged = {}
        while self.write(self.nodes[0], len(self.acknowledged), 0):
            pass
        leader = decided(self.nodes[0], type="status")["leader"]
        self.leader, self.other, self.loader = sorted(self.nodes, key=lambda node: node.name != leader)
        decided(self.loader, type="read", key=0)
        self.loader.kill()
        segment = max(self.stack.dir.glob(f"{self.other.name}/log-*"))
        self.overwrite(1)
        # A leader that has begun to read its log for the follower keeps that log for 20 election timeouts.
        transfer = decided(self.leader, type="transfer_leader", to=self.other.name)
        self.assertEqual(transfer["type"], "transfer_leader_ok")
        self.leader, self.other = self.other, self.leader
        self.backup(self.leader)
        wait_for(lambda: not segment.exists(), "the leader to drop the log that the follower needs")
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        self.start(self.loader)
        wait_for(lambda: DROPS_KEYS in self.loader.log(), "the follower to drop its keys")

    def start(self, node):
        node.start("--cluster", members(self.nodes), "--bootstrap", "--io-threads", 2, "--data-dir", self.stack.dir,
                   "--election-timeout-ms", 2000, 4000, "--request-timeout-ms", TIMEOUT_MS,
                   program=["prlimit", f"--data={320 << 20}", NODE],
                   env={"LD_PRELOAD": str(HELD_LOAD), "HOLD_LOCK": self.lock.name})

    def write(self, node, key, version):
        """Returns false if the cluster is full."""
        reply = decided(node, type="write", key=key, value=f"{version}{NOISE}")
        if reply.get("reason") == "data_full":
            return False
        self.assertEqual(reply["type"], "write_ok")
        self.acknowledged[key] = version
        return True

    def overwrite(self, version):
        for key in list(self.acknowledged):
            self.assertTrue(self.write(self.leader, key, version))

    def backup_command(self, node):
        file = self.stack.dir / f"{node.name}.backup"
        return [CLIENT, "--connect", node.client, "--timeout-ms", TIMEOUT_MS, "backup", file]

    def backup(self, node):
        subprocess.run(self.backup_command(node), check=True)
        self.backup_command(node)[-1].unlink()

    def release(self):
        fcntl.flock(self.lock, fcntl.LOCK_UN)

    def assert_loader_has_everything(self):
        self.release()
        decided(self.loader, type="read", key=0)
        for key, version in self.acknowledged.items():
            reply = decided(self.loader, type="ryw_read", key=key, last_write_index=0, if_behind="fail")
            self.assertTrue(reply["value"] == f"{version}{NOISE}", key)
        self.assertFalse(decided(self.loader, type="status").get("diverged"))

    def test_a_loading_node_forwards_reads_and_reports_not_ready(self):
        self.assertEqual(decided(self.loader, type="ryw_read", key=0, last_write_index=0)["value"][0], "1")
        self.assertTrue(self.write(self.leader, 0, 2))
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(f"http://{self.loader.http}/readyz")
        self.assertEqual(refused.exception.code, 503)
        self.assert_loader_has_everything()

    def test_a_node_killed_during_the_load_recovers_all_keys(self):
        self.loader.kill()
        self.release()
        self.start(self.loader)
        self.assert_loader_has_everything()

    def test_a_node_recovers_all_keys_if_the_snapshot_is_damaged_during_the_load(self):
        with (self.stack.dir / self.loader.name / "snapshot.receiving").open("r+b") as file:
            file.seek(-20_000, os.SEEK_END)
            file.write(bytes(100))
        self.assert_loader_has_everything()
        self.assertIn("It loads its own data again", self.loader.log())

    def test_backups_and_overwrites_during_the_load_cause_no_second_load(self):
        at_loader = self.enterContext(subprocess.Popen(self.backup_command(self.loader)))
        self.addCleanup(at_loader.kill)
        self.overwrite(2)
        self.backup(self.leader)
        self.assert_loader_has_everything()
        self.assertEqual(at_loader.wait(), 0)
        self.assertEqual(self.loader.log().count(DROPS_KEYS), 1)

    def test_a_loading_node_votes_for_the_next_leader(self):
        self.leader.kill()
        wait_for(lambda: self.other.ask(type="status")["role"] == "leader", "the other follower to lead")
        self.release()
        self.assertTrue(self.write(self.other, 0, 2))
        self.assert_loader_has_everything()


if __name__ == "__main__":
    unittest.main()
