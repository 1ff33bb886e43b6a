#!/usr/bin/env python3
"""Fills nodes that have 512 MiB each until they refuse more data. They must survive backups, catch-ups, overwrites
during a snapshot, and a restart.

They are judged by their peaks of resident memory, as in a container.
"""
import concurrent.futures
import itertools
import signal
import subprocess
import sys
import unittest

from loopback import Node, Stack, members, wait_for
from resident import peak_mib
from rig.nodes import decided
from rig.programs import CLIENT

MIB = 1 << 20
MEMORY = 512 * MIB


def batches(operations, length, keys=sys.maxsize):
    """Yields transactions with the operations for each key, given a value of that length."""
    each, value = max(1, 500_000 // (length + 100)), "v" * length
    for first in range(0, keys, each):
        yield [one for key in range(first, min(first + each, keys)) for one in operations(f"k/{key}", value)]


def writes(length, keys=sys.maxsize):
    return batches(lambda key, value: [["w", key, value]], length, keys)


def growing_values():
    for length in itertools.count(900, 500):
        yield from writes(length, 80_000)


def appends():
    while True:
        yield from batches(lambda key, value: [["append", key, value]], 1_000, 10_000)


def expiring_keys():
    return batches(lambda key, value: [["w", key, value], ["set_ttl", key, 3_600_000]], 100)


class Memory(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.leader, self.follower = self.nodes = [Node(self.stack, name, http=False) for name in ("n1", "n2")]
        for node in self.nodes:
            self.start(node)
        self.peak = 0
        self.write_filler()

    def start(self, node):
        node.start("--cluster", members(self.nodes), "--learners", "n2", "--bootstrap", "--io-threads", 2,
                   "--data-dir", self.stack.dir, "--memory-guard", MEMORY)

    def write_filler(self):
        self.assertEqual(decided(self.leader, type="write", key="filler", value="v" * 1_000_000)["type"], "write_ok")

    def fill(self, transactions):
        self.keys = 0
        for txn in transactions:
            if (reply := decided(self.leader, type="txn", txn=txn))["type"] != "txn_ok":
                break
            self.keys = max(self.keys, int(txn[-1][1].removeprefix("k/")) + 1)
        self.assertEqual(reply.get("reason"), "data_full", reply)
        self.settle()

    def delete_keys(self):
        each = max(1, self.keys // 500)  # a deletion returns the value
        for first in range(0, self.keys, each):
            txn = [["delete", f"k/{key}"] for key in range(first, first + each)]
            self.assertEqual(decided(self.leader, type="txn", txn=txn)["type"], "txn_ok")

    def settle(self):
        for node in self.nodes:
            self.assertEqual(decided(node, type="read", key="missing")["code"], 20)
            self.peak = max(self.peak, peak_mib(node.process.pid))
        self.assertLess(self.peak * MIB, MEMORY)

    def catch_up_by_snapshot(self, stop, resume):
        stop()
        for megabytes in range(56):  # more than sockets and the leader keep for a follower
            self.write_filler()
            if megabytes == 16:  # more than can be on its way
                segment = max(self.stack.dir.glob("n1/log-*"))
        backup = self.stack.dir / "backup"
        subprocess.run([CLIENT, "--connect", self.leader.client, "backup", backup], check=True)
        backup.unlink()
        # The leader keeps its log for a while if the follower was catching up.
        wait_for(lambda: not segment.exists(), "the leader to drop the log that the follower needs")
        snapshot = decided(self.leader, type="status")["snapshot_index"]
        resume()
        self.settle()
        status = decided(self.follower, type="status")
        self.assertGreaterEqual(status["applied_index"], snapshot)
        self.assertEqual(status["snapshot_index"], snapshot)

    def overwrite_during_a_snapshot(self):
        """Overwrites nearly all keys during a backup. The leader must keep the old values for the backup's snapshot."""
        command = [CLIENT, "--connect", self.leader.client, "backup", self.stack.dir / "busy"]
        again = list(writes(1_000, self.keys - 1_000))
        with subprocess.Popen(command) as backup, concurrent.futures.ThreadPoolExecutor(8) as pool:
            replies = pool.map(lambda txn: decided(self.leader, type="txn", txn=txn), again)
            self.assertEqual({reply["type"] for reply in replies}, {"txn_ok"})
        self.assertEqual(backup.returncode, 0)
        self.settle()

    def survives(self, transactions, outcome_bytes=0, memory_per_byte=1.5):
        self.fill(transactions)
        data = decided(self.leader, type="status")["data_bytes"]
        # The manual's rule for sizing.
        self.assertGreater(memory_per_byte * data + 3 * outcome_bytes + 160 * MIB, MEMORY)
        self.catch_up_by_snapshot(lambda: self.follower.process.send_signal(signal.SIGSTOP),
                                  lambda: self.follower.process.send_signal(signal.SIGCONT))
        self.catch_up_by_snapshot(self.follower.kill, lambda: self.start(self.follower))
        self.leader.kill()
        self.start(self.leader)
        self.settle()
        self.assertEqual([decided(node, type="status")["data_bytes"] for node in self.nodes], [data, data])
        print(f"{self.id()}: {data // MIB} MiB of data, at most {self.peak} MiB resident", flush=True)

    def test_small_keys(self):
        self.survives(writes(8))

    def test_kilobyte_values(self):
        self.survives(writes(1_000))

    def test_nodes_at_their_data_limit_survive_overwrites_during_a_snapshot(self):
        self.fill(writes(1_000))
        self.overwrite_during_a_snapshot()
        print(f"{self.id()}: at most {self.peak} MiB resident", flush=True)

    def test_megabyte_values(self):
        self.survives(writes(1_000_000))

    def test_growing_values(self):
        self.survives(growing_values())

    def test_appends(self):
        self.survives(appends(), memory_per_byte=2)

    def test_expiring_keys(self):
        self.survives(expiring_keys())

    def test_remembered_outcomes(self):
        opened = decided(self.leader, type="open")
        for seq in range(1, 131):
            once = {"client": opened["client"], "key": opened["key"], "seq": seq}
            reply = decided(self.leader, type="txn", txn=[["r", "filler", None], ["w", "seq", seq]], once=once)
            self.assertEqual(reply["type"], "txn_ok")
        self.survives(writes(1_000), outcome_bytes=130_000_000)

    def test_one_after_another(self):
        for transactions in writes(8), writes(1_000_000), expiring_keys(), writes(1_000), growing_values():
            self.fill(transactions)
            self.delete_keys()
        self.survives(appends(), memory_per_byte=2)


if __name__ == "__main__":
    unittest.main()
