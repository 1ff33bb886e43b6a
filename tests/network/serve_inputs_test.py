#!/usr/bin/env python3
"""Tests the inputs that `serve` passes to the core. Uses real nodes, because no simulator runs `serve` itself.

These inputs are the flags, the peers' hello messages, and the memory guard's limits.
"""
import concurrent.futures
import os
import signal
import sys
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, "tests/released")
from loopback import NODE, Stack, members, wait_for
from nodes import Piped
from rig.nodes import Node, decided

# Long election timeouts, so that a busy machine causes no needless elections.
PATIENT = "--election-timeout-ms", 3000, 4000
VALUE = "v" * 500_000


def leads(node):
    return node.ask(type="status")["role"] == "leader"


class Case(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.nodes = [Node(self.stack, f"n{i + 1}") for i in range(3)]

    def start(self, nodes, *flags):
        for node in nodes:
            node.start("--cluster", members(self.nodes), "--data-dir", self.stack.dir / "data", "--bootstrap", *flags)
        decided(nodes[0], type="write", key="large", value=VALUE)


class PreferredLeader(Case):
    def test_the_preferred_leader_takes_leadership_back_after_it_restarts(self):
        first, _, preferred = self.nodes
        flags = "--prefer-leader", "n9,n3", "--record", f"{self.stack.dir}/", *PATIENT
        self.start(self.nodes, *flags)
        wait_for(lambda: leads(preferred), "n3 to take over")
        self.assertIn("n9", first.log())
        self.assertEqual(decided(first, type="transfer_leader", to="n1")["type"], "transfer_leader_ok")
        preferred.kill()
        self.start([preferred], *flags)
        # A manual transfer overrides --prefer-leader for ten minutes, but the restart of n3 ends the override.
        wait_for(lambda: leads(preferred), "n3 to take over again")
        self.assertEqual(decided(preferred, type="read", key="large")["value"], VALUE)

        # Check that `serve` passes each peer's boot id and three options to the core. The core needs the boot id to
        # tell a peer's restart from a reconnection. All four fields are optional, so their names appear in the
        # recording of n1's inputs only if `serve` passed them.
        first.process.terminate()
        first.process.wait()
        recording = (self.stack.dir / "n1.1").read_bytes()
        for name in b"boot_id", b"fast_reads", b"keep_fresh", b"wait_from_reply":
            self.assertTrue(name in recording, name)


class Stop(Case):
    def test_a_write_that_cannot_commit_is_answered_before_the_node_exits(self):
        self.start(self.nodes, "--request-timeout-ms", "1h", "--election-timeout-ms", "30s", "40s")
        (leader,) = filter(leads, self.nodes)
        for node in self.nodes:
            if node is not leader:
                node.kill()
        before = leader.ask(type="status")["last_index"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            reply = pool.submit(leader.ask, type="write", key="late", value=1)
            wait_for(lambda: leader.ask(type="status")["last_index"] > before, "the write's entry")
            leader.process.terminate()
            self.assertEqual(reply.result()["code"], 13)
        self.assertIn("had to stop", reply.result()["text"])


class MemoryGuard(Case):
    def read_in_transactions(self, node, count):
        """Reads the large value in `count` transactions, and returns the requests.

        The clients never confirm the answers, so the node keeps the values that were read, in case of a retry.
        """
        sent = []
        for _ in range(count):
            opened = decided(node, type="open")
            sent.append({"type": "txn", "txn": [["r", "large", None]],
                         "once": {"client": opened["client"], "key": opened["key"], "seq": 1, "first_unanswered": 1}})
            self.assertEqual(decided(node, **sent[-1])["type"], "txn_ok")
        return sent

    def await_dropped_values(self, node, request):
        wait_for(lambda: "no longer known" in node.ask(**request).get("text", ""), "dropped values")

    def test_cached_read_results_count_toward_the_data_limit_before_feature_level_4(self):
        # Keep the cluster at feature level 3. First create it with nodes that run on stdin, which stay at that level.
        # Then restart only n1 and n2 with `serve`. The level cannot rise until n3 connects too.
        with Piped(os.path.abspath(NODE), self.stack.dir, ["n1", "n2", "n3"]) as older:
            older.start_all()
            for name in older.names:
                older.call(name, type="write", key=name, value=1)
        *upgraded, last = self.nodes
        self.start(upgraded, "--memory-guard", "64MiB", *PATIENT)
        node = upgraded[0]
        oldest, *_ = self.read_in_transactions(node, 30)
        # The node now keeps 15 MB of read results for retries, and cannot drop them at level 3. So there is no room for
        # 10 MB of new data.
        replies = [decided(node, type="write", key=key, value=VALUE) for key in range(20)]
        self.assertEqual(replies[-1].get("reason"), "data_full")
        self.assertEqual(node.ask(type="status", meta=True)["level"], 3)
        self.assertEqual(decided(node, **oldest)["txn"][0][2], VALUE)

        last.start("--cluster", members(self.nodes), "--data-dir", self.stack.dir / "data", *PATIENT)
        decided(node, type="set_limit", max_data_bytes=0)
        wait_for(lambda: node.ask(type="status", meta=True)["level"] >= 4, "level 4")
        for key in range(20):
            decided(node, type="write", key=key, value=VALUE)
        self.await_dropped_values(last, oldest)

    def test_disabling_the_memory_guard_removes_the_limit_on_cached_read_results(self):
        self.nodes = node, = self.nodes[:1]
        self.start(self.nodes, "--memory-guard", "64MiB")
        self.await_dropped_values(node, self.read_in_transactions(node, 40)[0])
        node.kill()
        self.start(self.nodes, "--memory-guard", "off")
        oldest, *_ = self.read_in_transactions(node, 40)
        self.assertEqual(node.ask(**oldest)["type"], "txn_ok")

    def test_one_limit_is_appended_and_covers_the_writes_that_are_already_in_the_log(self):
        self.nodes = self.nodes[:2]
        self.start(self.nodes, "--memory-guard", "16MiB", "--request-timeout-ms", "1h",
                   "--election-timeout-ms", "30s", "40s")
        follower, leader = sorted(self.nodes, key=leads)
        for key in range(8):
            decided(follower, type="write", key=key, value=VALUE)
        last = decided(leader, type="write", key=8, value=VALUE)["commit_index"] + 10
        follower.process.send_signal(signal.SIGSTOP)
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            for key in range(10, 20):
                pool.submit(leader.ask, type="write", key=key, value=VALUE)
            try:
                wait_for(lambda: leader.ask(type="status")["last_index"] == last, "the writes' entries")
            finally:
                follower.process.send_signal(signal.SIGCONT)
        limit = wait_for(lambda: leader.ask(type="status", meta=True).get("max_data_bytes"), "the limit")
        self.assertGreater(limit, 20 * len(VALUE))
        self.assertEqual(leader.ask(type="status")["last_index"], last + 1)

    def test_the_history_of_changes_grows_with_the_data(self):
        self.nodes = node, = self.nodes[:1]
        self.start(self.nodes, "--memory-guard", "2GiB")
        node.ask_in_turn({"type": "write", "key": key, "value": VALUE} for key in range(340))
        since = decided(node, type="changes", key=0)["since"]
        # These 19 MB exceed the least size of the history, but not an eighth of the data.
        node.ask_in_turn({"type": "write", "key": key, "value": VALUE} for key in range(38))
        self.assertEqual(decided(node, type="changes", key=0, since=since)["type"], "changes_ok")

    def start_with_learner(self, *flags):
        """Starts n1 with 256 MiB, and the learner n2 with these flags."""
        self.nodes = self.nodes[:2]
        self.nodes[1].start("--cluster", members(self.nodes), "--bootstrap", "--learners", "n2", *flags)
        self.start(self.nodes[:1], "--learners", "n2", "--memory-guard", "256MiB")
        decided(self.nodes[1], type="read", key="large")
        return self.nodes

    def test_one_copy_may_fill_the_memory_if_all_members_load_in_place(self):
        leader, _ = self.start_with_learner("--data-dir", self.stack.dir)
        self.assertGreater(leader.metrics()["data_capacity_bytes"], 108 << 20)

    def test_a_node_sets_memory_aside_as_soon_as_it_learns_that_the_cluster_allows_long_messages(self):
        self.nodes = leader, learner = self.nodes[:2]
        flags = "--learners", "n2", "--memory-guard", "256MiB", "--segment-bytes", "64MiB"
        learner.start("--cluster", members(self.nodes), "--bootstrap", "--data-dir", self.stack.dir, *flags)
        learner.ask(type="status")  # its guard has now begun with the default limits
        self.start([leader], "--max-line-bytes", "8MiB", *flags)
        decided(learner, type="read", key="large")
        learner.ask(type="status")  # causes a step, in which the guard runs again
        self.assertLess(learner.metrics()["data_capacity_bytes"], 72 << 20)

    def test_a_member_without_a_guard_needs_room_for_two_copies(self):
        leader, _ = self.start_with_learner("--data-dir", self.stack.dir, "--memory-guard", "off")
        self.assertLess(leader.metrics()["data_capacity_bytes"], 72 << 20)

    def test_a_member_without_a_disk_needs_room_for_two_copies_and_never_drops_its_keys(self):
        flags = "--in-memory", "--memory-guard", "16MiB"
        leader, learner = self.start_with_learner(*flags)
        self.assertLess(leader.metrics()["data_capacity_bytes"], 72 << 20)
        learner.kill()
        for key in range(40):
            decided(leader, type="write", key=key, value=VALUE)
        decided(leader, type="backup")
        learner.start("--cluster", members(self.nodes), *flags)
        wait_for(lambda: learner.ask(type="status").get("snapshot_index"), "the snapshot")
        self.assertNotIn("in place. It is not ready", learner.log())

    def test_a_member_with_a_disk_loads_in_place_if_its_spare_memory_is_too_small(self):
        flags = "--data-dir", self.stack.dir / "first", "--memory-guard", "16MiB"
        leader, learner = self.start_with_learner(*flags)
        learner.kill()
        for key in range(40):
            decided(leader, type="write", key=key, value=VALUE)
        decided(leader, type="backup")
        # With an empty directory, the learner needs the snapshot.
        learner.start("--cluster", members(self.nodes), "--data-dir", self.stack.dir / "second", *flags[2:])
        wait_for(lambda: "in place. It is not ready" in learner.log(), "the load in place")

    def test_a_node_with_too_little_memory_warns_at_its_start_and_when_the_data_outgrows_it(self):
        leader, learner = self.start_with_learner("--data-dir", self.stack.dir, "--memory-guard", "16MiB")
        wait_for(lambda: "n2 has only 16 MiB" in learner.log(), "the warning at the start")
        for key in range(20):
            self.assertEqual(decided(learner, type="write", key=key, value=VALUE)["type"], "write_ok")
        wait_for(lambda: "the memory of n2 safely holds" in learner.log(), "the warning about the data")
        self.assertEqual(learner.log().count("safely holds"), 1)
        self.assertNotIn("has only", leader.log())


if __name__ == "__main__":
    unittest.main()
