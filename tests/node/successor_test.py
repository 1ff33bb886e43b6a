"""The nodes of a cluster meet a node that was forced or restored, rightly or by mistake.

node/net/peers/links/fence_test.cc has the orders in which their hellos may arrive.
"""

import json
import re
import unittest

import loopback
from loopback import wait_for
from rig.nodes import Node, decided
from rig.programs import CLIENT, NODE, run


class Deployment(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(loopback.Stack())
        self.nodes = [Node(self.stack, f"n{i}") for i in (1, 2, 3)]
        for node in self.nodes:
            self.start(node, "--bootstrap")
        self.old = self.write_at_each(self.nodes)

    def start(self, node, *flags, folder="data"):
        node.start("--cluster", loopback.members(self.nodes), "--data-dir", self.stack.dir / folder / node.name, *flags)

    def write_at_each(self, nodes):
        """Returns the id of their cluster."""
        (cluster,) = {decided(node, type="write", key="x", value=1, session={})["session"]["cluster"] for node in nodes}
        return cluster

    def force(self, node):
        node.kill()
        self.start(node, f"--force-new-cluster={self.old}")
        return self.write_at_each([node])

    def restart_until_logged(self, node, words, *flags):
        node.kill()
        before = node.log().count(words)
        self.start(node, *flags)
        wait_for(lambda: node.log().count(words) > before, words)

    def return_fenced(self, node):
        self.restart_until_logged(node, "It does not vote", "--request-timeout-ms=1500")  # time for several elections

    def assert_fenced(self, node, new):
        reply = node.ask(type="write", key="x", value=2)
        self.assertEqual(reply.get("reason"), "no_leader", reply)
        self.assertIn(f"the new cluster {new} in place of {self.old}", reply["text"])
        self.assertFalse(node.is_ready())

    def health(self, nodes, *flags):
        return run(CLIENT, "--connect", ",".join(node.client for node in nodes), *flags, "health", status=1).stdout


class Successor(Deployment):
    def lose_two_and_let_them_return(self):
        n1, n2, n3 = self.nodes
        n1.kill()
        n2.kill()
        new = self.force(n3)
        self.return_fenced(n1)
        self.return_fenced(n2)
        return new

    def test_old_nodes_take_no_write_and_can_join_as_their_log_says(self):
        n1, n2, n3 = self.nodes
        new = self.lose_two_and_let_them_return()
        self.assert_fenced(n1, new)
        self.assert_fenced(n2, new)
        n1.kill()
        self.start(n1, re.search(r"--join=\w+", n1.log().split("It does not vote")[-1])[0])
        run(CLIENT, "--connect", n3.client, "--timeout-ms=100000", "members", "add", "n1", n1.peer, "--wait")
        self.assertEqual(self.write_at_each([n1, n3]), new)
        self.assert_fenced(n2, new)

    def test_old_nodes_stay_fenced_without_the_successor_until_they_are_restarted(self):
        n1, n2, n3 = self.nodes
        new = self.lose_two_and_let_them_return()
        n3.kill()
        self.assert_fenced(n1, new)
        for node in n1, n2:
            node.kill()
            self.start(node)
        self.assertEqual(self.write_at_each([n1, n2]), self.old)

    def test_health_names_both_clusters_whichever_endpoint_comes_first(self):
        n1, n2, n3 = self.nodes
        new = self.lose_two_and_let_them_return()
        clusters = " and ".join(sorted([f"{self.old} (n1, n2)", f"{new} (n3)"]))
        verdict = f"\ndegraded: the nodes belong to different clusters: {clusters}\n"
        for endpoints in [n1, n2, n3], [n3, n2, n1]:
            wait_for(lambda endpoints=endpoints: self.health(endpoints).endswith(verdict))
        health = json.loads(self.health(self.nodes, "--json"))
        self.assertEqual((health["state"], health["may_stop"]), ("degraded", False))


class Mistake(Deployment):
    def test_a_cluster_outlives_a_forced_member_while_the_others_restart_in_turn(self):
        n1, n2, n3 = self.nodes
        new = self.force(n3)
        for node, other in [(n1, n2), (n2, n1)] * 2:
            self.restart_until_logged(node, f"connected to {other.name}")
        self.assertEqual(self.write_at_each([n1, n2]), self.old)
        # n2 is no endpoint, and only the second one knows it.
        wait_for(lambda: all(part in self.health([n3, n1]) for part in (f"{self.old} (n1, n2)", f"{new} (n3)")))


class Restore(Deployment):
    def test_the_founder_says_that_an_old_node_has_stopped_its_bootstrap_and_what_to_do(self):
        n1, n2, n3 = self.nodes
        backup = self.stack.dir / "backup"
        run(CLIENT, "--connect", n1.client, "--timeout-ms=100000", "backup", backup)

        def restore(node):
            run(NODE, "restore", backup, "--data-dir", self.stack.dir / "new" / node.name, "--id", node.name)
            self.start(node, "--bootstrap", folder="new")

        for node in self.nodes:
            node.kill()
        self.start(n3)  # it leads no more, or it would take the others in
        restore(n1)
        restore(n2)
        advice = f"n1 has stopped bootstrapping, because n3 .* stop all nodes of cluster {self.old}, and then restart n1 with --bootstrap"
        wait_for(lambda: re.search(advice, n1.log()), "the founder's advice")
        self.assertNotIn("has stopped bootstrapping", n2.log())
        n3.kill()
        restore(n3)
        n1.kill()
        self.start(n1, "--bootstrap", folder="new")
        self.assertNotEqual(self.write_at_each(self.nodes), self.old)


if __name__ == "__main__":
    unittest.main()
