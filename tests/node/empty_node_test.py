"""What a node without data tells its operator, in its log and in its errors."""

import datetime
import unittest

import loopback
from loopback import wait_for
from rig.nodes import Node, decided

ADVICE = "If this is to be a new cluster, start each of its nodes once with --bootstrap"
WAITS = "does not bootstrap a cluster: it waits for the leader of an existing one. "
ADVICE_WITH_DEADLINE = "If this is to be a new or restored cluster, start each of its nodes with --bootstrap-until 2"


class EmptyNode(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(loopback.Stack())

    def start(self, *flags):
        """Starts n1 of three nodes, whose peers never run."""
        nodes = [Node(self.stack, f"n{i}") for i in (1, 2, 3)]
        nodes[0].start("--cluster", loopback.members(nodes), "--data-dir", self.stack.dir / nodes[0].client.replace(":", "_"),
                       "--request-timeout-ms=100", *flags)
        return nodes[0]

    def expect_in_log(self, node, text):
        wait_for(lambda: text in node.log(), repr(text))

    def refusal(self, node):
        reply = node.ask(type="write", key="x", value=1)
        self.assertEqual(reply.get("code"), 11, reply)
        return reply["text"]

    def test_says_what_it_waits_for_and_says_more_if_that_does_not_come(self):
        waiting, founder, joining = self.start(), self.start("--bootstrap"), self.start("--join=9f3a1c20")
        self.expect_in_log(waiting, f"n1 has no data and {WAITS}{ADVICE}\n")
        self.assertTrue(self.refusal(waiting).endswith(ADVICE))
        self.expect_in_log(joining, "n1 has no data and was started with --join: it waits for the leader of cluster 9f3a1c20\n")
        self.assertNotIn("--bootstrap", self.refusal(joining))

        self.expect_in_log(waiting, f"n1 has no data, and no leader has called it. {ADVICE}; otherwise add it to the members\n")
        self.expect_in_log(founder, "start all nodes in --cluster with --bootstrap, and check their addresses\n")
        self.assertRegex(founder.log(), r"n1 has waited for \d+ s to bootstrap the cluster, and lacks n2.*n3")
        self.assertNotIn("has no data", founder.log())
        self.assertNotIn("no leader has called", joining.log())

    def test_says_that_the_deadline_for_a_bootstrap_had_passed_at_its_start(self):
        node = self.start("--bootstrap-until=2020-01-01T00:00:00Z")
        self.expect_in_log(node, "n1 has no data, and the time in --bootstrap-until has passed\n")
        self.expect_in_log(node, f"n1 has no data and {WAITS}{ADVICE_WITH_DEADLINE}")
        self.assertIn(ADVICE_WITH_DEADLINE, self.refusal(node))

    def test_says_once_that_it_gives_up_a_bootstrap_at_the_deadline(self):
        soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=3)
        node = self.start(f"--bootstrap-until={soon:%Y-%m-%dT%H:%M:%SZ}")
        # On a slow machine, the deadline may pass before the node has started.
        self.expect_in_log(node, WAITS + ADVICE_WITH_DEADLINE)
        self.assertIn(ADVICE_WITH_DEADLINE, self.refusal(node))
        self.assertEqual(node.log().count("the time in --bootstrap-until has passed"), 1)

    def test_prints_the_command_that_adds_it_to_a_running_cluster(self):
        (member,) = loopback.start_cluster(self.stack, 1, "--in-memory")
        decided(member, type="write", key="x", value=1)
        node = Node(self.stack, "n2")
        node.start("--cluster", loopback.members([member, node]), "--in-memory", "--request-timeout-ms=100")
        advice = "n2 has found a running cluster, but is not a member yet: add it with `"
        self.expect_in_log(node, advice)
        self.assertRegex(self.refusal(node), rf"^{advice}\S+ members add n2 {node.peer}`$")
        self.assertEqual(node.log().count(advice), 1)


if __name__ == "__main__":
    unittest.main()
