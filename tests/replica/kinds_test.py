"""Reads, writes and `limit` get a node's answer at each kind of replica, or an error that invites a retry."""
import itertools
import json
import os
import subprocess
import threading
import unittest

from fleet import NEW, FleetTest
from loopback import wait_for
from rig.links import line_proxy
from rig.nodes import decided
from rig.programs import CLIENT

COMPARED = "type", "code", "limit", "limit_bytes", "value"


class Kinds(FleetTest):
    def loading_replica(self, node, pages):
        """Returns a replica that gets only so many pages of its copy."""
        ended, numbers = threading.Event(), itertools.count()
        self.addCleanup(ended.set)

        def hold(reply):
            if (b'"feed_ok"' in reply or b'"zstd"' in reply) and b'"reports"' not in reply and next(numbers) >= pages:
                ended.wait()
            return reply

        replica = self.replica([line_proxy(self, node, hold)], ready=False)
        wait_for(lambda: pages == 0 or "follows" in replica.log())
        return replica

    def kinds(self, node):
        of_prefix = self.replica([node], "--prefix=a/")
        return {"whole": self.replica([node]), "lazy": self.replica([node], "--lazy"), "of a prefix": of_prefix,
                "below one of a prefix": self.replica([of_prefix], "--prefix=a/b/"),
                "before its first page": self.loading_replica(node, 0), "loading": self.loading_replica(node, 1)}

    def filled_node(self, line_bytes):
        (node,) = self.cluster(f"--max-line-bytes={line_bytes}")
        for number in range(12):
            node.write(f"big/{number}", os.urandom(50_000).hex())
        node.write("a/b/x", 1)
        return node

    def answers(self, at, line_bytes):
        answers = []
        for key, size in itertools.product(["a/b/y", "other"], [10, line_bytes - 1_000, line_bytes + 1_000]):
            for request in {"type": "write", "value": "v" * size}, {"type": "read"}, {"type": "ryw_read", "linearizable": True}:
                reply = decided(at, key=key, **request)
                answers.append([str(reply.get(field))[-20:] for field in COMPARED])
            answers.append(wait_for(lambda key=key, size=size: self.final_status_of_put(at, key, size)))
        return answers

    def final_status_of_put(self, at, key, size):
        try:
            status = at.web.put(key, "v" * size, NEW).status
        except ConnectionError:  # a refusal may close the connection while the body is sent
            return None
        return status not in (503, 504) and status

    def test_size_limits_are_those_of_the_cluster(self):
        for line_bytes in 200_000, 1_500_000:
            node = self.filled_node(line_bytes)
            expected = self.answers(node, line_bytes)
            self.assertEqual({answer for answer in expected if isinstance(answer, int)}, {200, 413})
            for kind, replica in self.kinds(node).items():
                with self.subTest(kind, line_bytes=line_bytes):
                    self.assertEqual(self.answers(replica, line_bytes), expected)
                    self.assertEqual("has loaded" in replica.log(), kind not in ("before its first page", "loading"))

    def test_a_small_replica_without_an_upstream_takes_no_line_that_would_exhaust_its_memory(self):
        (node,) = self.cluster()
        node.kill()
        replica = self.replica([node], "--memory-guard=128MiB", ready=False)
        self.assertEqual(replica.ask(type="write", key="x", value="v" * 2_000_000).get("reason"), "too_large")

    def test_limit_shows_the_data_of_the_whole_cluster(self):
        def limit(at):
            done = subprocess.run([CLIENT, "--connect", at.client, "--json", "limit"], capture_output=True, text=True, check=False)
            reply = json.loads(done.stdout)
            return [reply["data_bytes"], reply["max_data_bytes"]] if done.returncode == 0 else reply["reason"]

        node = self.filled_node(1 << 20)
        node.ask(type="set_limit", max_data_bytes=2_000_000)
        replicas = self.kinds(node)
        for kind in "before its first page", "loading":
            self.assertEqual(limit(replicas.pop(kind)), "behind", kind)
        for kind, replica in replicas.items():
            with self.subTest(kind):
                self.assertEqual(limit(replica), limit(node))
        node.write("big/last", "v" * 1_000)
        wait_for(lambda: all(limit(replica) == limit(node) for replica in replicas.values()), "the new size")


if __name__ == "__main__":
    unittest.main()
