"""Lifetimes keep running while all nodes are stopped. A test lets time pass by dating the nodes' files back.

node/server/writes/outage_expiry_test.cc has the rules, and the outages in which nodes keep running.
"""

import os
import re
import time
import unittest

import loopback
from loopback import wait_for
from rig.nodes import Node, decided

HOUR_MS = 3_600_000
KEY_MISSING = 20


def clock_ahead_of_the_files(hours):
    return {"LD_PRELOAD": os.path.abspath("tests/node/libshifted_clock.so"), "CLOCK_SHIFT_S": str(hours * 3600)}


class Outage(unittest.TestCase):
    environment = None

    def start_and_stop(self, size):
        """Leaves a stopped cluster with a code that lives for an hour, and a login that lives for a week."""
        self.stack = self.enterContext(loopback.Stack())
        self.nodes = [Node(self.stack, f"n{i + 1}") for i in range(size)]
        for node in self.nodes:
            self.start(node, "--bootstrap")
        decided(self.nodes[0], type="write", key="login", value=1, ttl_ms=7 * 24 * HOUR_MS)
        self.cluster = decided(self.nodes[0], type="write", key="code", value=1, ttl_ms=HOUR_MS,
                               session={})["session"]["cluster"]
        for node in self.nodes:
            self.assertEqual(decided(node, type="read", key="code")["value"], 1)
        for node in self.nodes:
            node.kill()

    def start(self, node, *flags):
        node.start("--cluster", loopback.members(self.nodes), "--data-dir", self.stack.dir / "data", *flags, env=self.environment)

    def date_back(self, node, hours):
        then = time.time() - hours * 3600
        for file in (self.stack.dir / "data" / node.name).iterdir():
            os.utime(file, (then, then))

    def keys_at(self, node):
        replies = {key: decided(node, type="read", key=key) for key in ("code", "login")}
        return [key for key, reply in replies.items() if reply.get("code") != KEY_MISSING]

    def test_a_sole_voter_counts_the_time_that_it_was_stopped(self):
        self.start_and_stop(1)
        (node,) = self.nodes
        self.date_back(node, 2)
        self.start(node)
        self.assertEqual(self.keys_at(node), ["login"])
        self.assertLess(decided(node, type="read", key="login", meta=True)["ttl_ms"], (7 * 24 - 1.9) * HOUR_MS)
        (seconds,) = wait_for(lambda: re.findall(r"an outage of (\d+) s, in which 1 key has expired", node.log()))
        self.assertAlmostEqual(int(seconds), 7200, delta=600)

    def test_the_library_of_these_tests_shifts_the_clock_of_a_node(self):
        self.environment = clock_ahead_of_the_files(2 * 365 * 24)
        self.start_and_stop(1)
        self.assertGreater(int(re.search(r"(?m)^(\d{4})-", self.nodes[0].log())[1]), time.gmtime().tm_year)

    def test_files_whose_clock_is_behind_shorten_no_lifetime(self):
        self.environment = clock_ahead_of_the_files(2)
        for size in 1, 3:
            with self.subTest(size=size):
                began = time.monotonic()
                self.start_and_stop(size)
                for node in self.nodes:
                    self.start(node)
                self.assertEqual(self.keys_at(self.nodes[0]), ["code", "login"])
                lost_ms = HOUR_MS - decided(self.nodes[0], type="read", key="code", meta=True)["ttl_ms"]
                self.assertLessEqual(lost_ms, 1000 * (time.monotonic() - began))

    def test_files_whose_clock_is_behind_still_show_an_outage(self):
        self.environment = clock_ahead_of_the_files(30 * 24)
        self.start_and_stop(1)
        self.date_back(self.nodes[0], 2)
        self.start(self.nodes[0])
        self.assertEqual(self.keys_at(self.nodes[0]), ["login"])

    def test_files_that_stop_dating_writes_once_their_time_is_set_shorten_no_lifetime(self):
        self.environment = {"LD_PRELOAD": os.path.abspath("tests/node/libfrozen_times.so")}
        self.start_and_stop(1)
        (node,) = self.nodes
        self.date_back(node, 2)
        self.start(node)
        self.assertEqual(self.keys_at(node), ["login"])
        decided(node, type="write", key="code", value=2, ttl_ms=HOUR_MS)
        node.kill()
        self.start(node)
        self.assertEqual(self.keys_at(node), ["code", "login"])

    def test_a_process_does_not_believe_a_clock_that_its_files_deny(self):
        self.start_and_stop(1)
        self.environment = clock_ahead_of_the_files(365 * 24)
        self.start(self.nodes[0])
        self.assertEqual(self.keys_at(self.nodes[0]), ["code", "login"])

    def test_starts_without_a_majority_do_not_erase_the_outage(self):
        self.start_and_stop(3)
        for node in self.nodes:
            self.date_back(node, 2)
            self.start(node, "--request-timeout-ms=100")
            self.assertEqual(node.ask(type="write", key="x", value=1)["type"], "error")
            node.process.terminate()
            wait_for(lambda node=node: node.process.poll() is not None)
        for node in self.nodes:
            self.start(node)
        for node in self.nodes:
            self.assertEqual(self.keys_at(node), ["login"])

    def test_a_forced_cluster_counts_the_outage(self):
        self.start_and_stop(3)
        self.date_back(self.nodes[0], 2)
        self.start(self.nodes[0], f"--force-new-cluster={self.cluster}")
        self.assertEqual(self.keys_at(self.nodes[0]), ["login"])

    def test_a_leader_does_not_believe_an_age_that_its_peers_deny(self):
        self.start_and_stop(3)
        self.date_back(self.nodes[0], 2)
        self.start(self.nodes[0], "--prefer-leader=n1")
        for node in self.nodes[1:]:
            self.start(node, "--election-timeout-ms", "2000", "4000")
        self.assertEqual(self.keys_at(self.nodes[0]), ["code", "login"])


class Cost(unittest.TestCase):
    def test_most_writes_do_not_read_the_modification_time_of_the_log(self):
        stack = self.enterContext(loopback.Stack())
        node, trace = Node(stack, "n1"), stack.dir / "trace"
        node.start("--cluster", loopback.members([node]), "--data-dir", stack.dir / "data", "--bootstrap",
                   program=["strace", "-Dfy", "-o", trace, "-e", "trace=%fstat,fdatasync", loopback.NODE])
        for value in range(300):
            decided(node, type="write", key="x", value=value)
        calls = [line for line in trace.read_text().splitlines() if "/log-" in line]
        sync_count = sum("fdatasync(" in call for call in calls)
        self.assertLess(len(calls) - sync_count, sync_count / 2)


if __name__ == "__main__":
    unittest.main()
