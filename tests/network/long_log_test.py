#!/usr/bin/env python3
"""Starts a node with a log that is so long that storage applies most of it."""
import sys
import unittest

sys.dont_write_bytecode = True
from loopback import Node, Stack, members, wait_for


class LongLog(unittest.TestCase):
    def test_a_snapshot_spares_the_next_start_the_same_replay(self):
        stack = self.enterContext(Stack())
        node = Node(stack, "n1", http=False)
        flags = ["--cluster", members([node]), "--bootstrap", "--data-dir", stack.dir]
        node.start(*flags, "--snapshot-log-bytes", 1 << 30)
        for batch in range(130):
            txn = [["w", f"{batch}/{key}", "v" * 300] for key in range(2_000)]
            wait_for(lambda txn=txn: node.ask(type="txn", txn=txn)["type"] == "txn_ok", "a write")
            if batch == 50:  # so the log stays smaller than the state, and its size calls for no snapshot
                wait_for(lambda: node.ask(type="backup")["type"] == "backup_ok", "the first snapshot")
        before = node.ask(type="status")
        self.assertLess(before["snapshot_index"], before["applied_index"])
        node.kill()
        node.start(*flags)
        wait_for(lambda: node.ask(type="status")["snapshot_index"] > before["snapshot_index"], "a snapshot")


if __name__ == "__main__":
    unittest.main()
