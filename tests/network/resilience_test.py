#!/usr/bin/env python3
"""Real nodes with default flags survive what their clients and disks do to them."""
import json
import os
import socket
import sys
import unittest

sys.dont_write_bytecode = True
from loopback import Node, Stack, members, wait_for


def decided(node, **body):
    """Repeats a request until it has succeeded or is refused for good."""
    return wait_for(lambda: (reply := node.ask(**body)).get("code") not in (11, 13) and reply, body["type"])


class Resilience(unittest.TestCase):
    def cluster(self, size, *flags):
        self.stack = self.enterContext(Stack())
        nodes = [Node(self.stack, f"n{i + 1}") for i in range(size)]
        self.flags = flags
        self.start = lambda node: node.start("--cluster", members(nodes), "--bootstrap", "--data-dir",
                                             self.stack.dir / node.name, *self.flags)
        for node in nodes:
            self.start(node)
        decided(nodes[0], type="write", key="flag", value=True)
        return nodes

    def test_growth_is_refused_before_memory_runs_out(self):
        nodes = self.cluster(3, "--memory-guard", 16 << 20)
        replies = (decided(nodes[1], type="write", key=key, value="v" * 50_000) for key in range(200))
        refusal = next(reply for reply in replies if reply["type"] == "error")
        self.assertEqual(refusal["reason"], "data_full")
        self.assertIn("limit BYTES", refusal["text"])
        self.assertEqual(decided(nodes[2], type="delete", key=0)["type"], "delete_ok")
        wait_for(lambda: any("has limited the cluster's data" in node.log() for node in nodes))

    def test_a_limit_beyond_the_memory_does_not_turn_the_guard_off(self):
        [node] = self.cluster(1, "--memory-guard", 16 << 20)
        decided(node, type="set_limit", max_data_bytes=1 << 30)
        last = [decided(node, type="write", key=key, value="v" * 50_000) for key in range(200)][-1]
        self.assertEqual(last.get("reason"), "data_full")
        self.assertIn("give all nodes more memory", last["text"])
        node.kill()
        self.flags = "--memory-guard", "1GiB"
        self.start(node)
        text = decided(node, type="write", key="more", value="v" * 50_000)["text"]
        self.assertIn("limit none", text)
        self.assertNotIn("more memory", text)

    def test_removing_a_low_limit_is_not_advised_while_the_data_fills_the_memory(self):
        [node] = self.cluster(1, "--memory-guard", 16 << 20)
        last = [decided(node, type="write", key=key, value="v" * 50_000) for key in range(200)][-1]
        self.assertEqual(last.get("reason"), "data_full")
        decided(node, type="set_limit", max_data_bytes=1000)
        self.assertIn("give all nodes more memory", decided(node, type="write", key="more", value=1)["text"])

    def test_values_kept_for_vanished_clients_give_way_to_data(self):
        nodes = self.cluster(3, "--memory-guard", "64MiB")
        nodes.pop().kill()
        decided(nodes[0], type="write", key="large", value="v" * 500_000)
        sent = []
        for _ in range(50):
            opened = decided(nodes[0], type="open")
            sent.append({"type": "txn", "txn": [["r", "large", None], ["add", "count", 1]], "once": {
                "client": opened["client"], "key": opened["key"], "seq": 1, "first_unanswered": 1}})
            self.assertEqual(decided(nodes[0], **sent[-1])["type"], "txn_ok")
        for key in range(20):
            self.assertEqual(decided(nodes[1], type="write", key=key, value="v" * 500_000)["type"], "write_ok")
        for node in nodes:
            self.assertEqual(decided(node, **sent[-1])["txn"][1][2], 50)
            wait_for(lambda node=node: "no longer known" in node.ask(**sent[0]).get("text", ""), "dropped values")
        self.assertEqual(decided(nodes[1], type="read", key="count")["value"], 50)

    def test_cached_write_results_are_evicted_when_data_needs_the_memory(self):
        nodes = self.cluster(3, "--memory-guard", "16MiB")
        opened = decided(nodes[0], type="open")

        def write(seq):
            once = {"client": opened["client"], "key": opened["key"], "seq": seq}
            return {"type": "write", "key": "last", "value": seq, "once": once}

        # The node stores the result of each write to answer retries. The results of these 20,000 writes take 3 MB of
        # the 5 MB that the node may use for data.
        with socket.create_connection((nodes[0].host, nodes[0].client_port)) as link, link.makefile() as replies:
            for first in range(0, 20_000, 500):
                link.sendall("".join(json.dumps({"msg_id": 1, **write(first + i)}) + "\n" for i in range(500)).encode())
                for _ in range(500):
                    replies.readline()
        self.assertEqual(decided(nodes[1], **write(0))["type"], "write_ok", "there is still room for all outcomes")
        newest = decided(nodes[1], **write(20_000))
        replies = (decided(nodes[1], type="write", key=key, value="v" * 10_000) for key in range(1_000))
        refusal = next(reply for reply in replies if reply["type"] == "error")
        self.assertGreater(decided(nodes[1], type="status")["data_bytes"], 4_000_000)
        self.assertRegex(refusal["text"], r"The data takes \d+ bytes, and the outcomes .* 1 client ids take 16\d{4}\.")
        for node in nodes:
            wait_for(lambda node=node: node.ask(**write(0)).get("reason") == "outcome_forgotten", "a dropped outcome")
            self.assertEqual(decided(node, **write(20_000))["commit_index"], newest["commit_index"])
        self.assertEqual(decided(nodes[2], type="read", key="last")["value"], 20_000)
        self.assertEqual(decided(nodes[2], **write(20_001))["type"], "write_ok")

    def test_closed_connections_make_room_for_new_watchers(self):
        [node] = self.cluster(1, "--max-waiting-changes", 2)
        for _ in range(2):
            with socket.create_connection((node.host, node.client_port)) as gone, gone.makefile() as lines:
                gone.sendall(b'{"type":"changes","msg_id":1,"max_wait_ms":60000}\n{"type":"status","msg_id":2}\n')
                self.assertEqual(json.loads(lines.readline())["type"], "status_ok")
        decided(node, type="changes", max_wait_ms=1)
        self.assertLess(node.ask(type="status")["uptime_ms"], 60_000, "the abandoned waits have only timed out")

    def test_a_damaged_snapshot_is_written_again(self):
        leader, learner = self.cluster(2, "--learners", "n2", "--snapshot-log-bytes", 1 << 16)
        learner.kill()
        for key in range(30):
            decided(leader, type="write", key=key, value=os.urandom(20_000).hex())
        decided(leader, type="backup")  # so that the new snapshot has the same index
        [snapshot] = (self.stack.dir / "n1" / "n1").glob("snapshot-*")
        with snapshot.open("r+b") as file:
            file.seek(400_000)
            file.write(b"damage")
        self.start(learner)
        self.assertEqual(decided(learner, type="read", key=29)["type"], "read_ok")
        wait_for(lambda: "writes a new one" in leader.log())
        leader.kill()
        self.start(leader)
        self.assertEqual(decided(leader, type="scan", count_only=True)["count"], 31)

    def test_a_node_that_has_served_no_read_knows_its_age_in_an_outage(self):
        leader, quiet = self.cluster(2, "--learners", "n2")
        decided(quiet, type="read", key="flag")
        leader.kill()
        reply = decided(quiet, type="ryw_read", key="flag", max_staleness_ms=1, stale_if_error_ms=3_600_000)
        self.assertIs(reply["value"], True)


if __name__ == "__main__":
    unittest.main()
