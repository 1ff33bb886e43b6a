#!/usr/bin/env python3
"""Merges a recording of `node serve` in which each request has a connection of its own."""
import json
import unittest

import loopback
from harness_case import HarnessCase
from rig.nodes import Node, decided

CONNECTIONS = 300  # the lowest byte of a connection's number takes every value


class ManyConnections(HarnessCase):
    def test_merge_keeps_each_connection_with_its_request_and_its_reply(self):
        keys = [f"k{number}" for number in range(CONNECTIONS)]
        with loopback.Stack() as stack:
            node = Node(stack, "n1")
            node.start("--cluster", loopback.members([node]), "--bootstrap", "--data-dir", stack.dir / "data",
                       "--record", f"{self.folder}/recorded/")
            decided(node, type="write", key="first", value=1)
            for key in keys:
                node.write(key, 1)
            node.process.terminate()
            self.assertEqual(node.process.wait(), 0)

        def merged(*flags):
            lines = map(json.loads, self.harness(0, "merge", *flags, "recorded").splitlines())
            return [line for line in lines if "body" in line]

        for flags in [], ["--requests"], ["--golden"]:
            with self.subTest(flags):
                lines = merged(*flags)
                writes = [line for line in lines if line["body"].get("key") in keys]
                self.assertEqual([line["body"]["key"] for line in writes], keys)
                clients = {line["src"] for line in writes}
                self.assertEqual(len(clients), CONNECTIONS)
                self.assertRegex(" ".join(clients), r"^(c\d+ ?)+$")
                if flags != ["--requests"]:
                    self.assertLessEqual(clients, {line["dest"] for line in lines if line["body"]["type"] == "write_ok"})


if __name__ == "__main__":
    unittest.main()
