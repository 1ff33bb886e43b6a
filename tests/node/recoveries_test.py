"""A table of recoveries: n1 and n2 are lost, n3 goes on by a force or a restore, and the lost nodes return."""

import itertools
import signal
import unittest

import loopback
from loopback import wait_for
from rig.nodes import Node, decided
from rig.programs import CLIENT, NODE, run


class Recovery:
    def __init__(self, stack, has_learner):
        self.stack = stack
        self.voters = self.n1, self.n2, self.n3 = [Node(stack, f"n{i}") for i in (1, 2, 3)]
        self.learners = [Node(stack, "n4", relayed=True)] if has_learner else []
        self.nodes = self.voters + self.learners
        self.folder_of_n3 = "data"
        self.locks = itertools.count()
        for node in self.nodes:
            self.start(node, "--bootstrap", *(["--learners=n4"] if has_learner else []))
        (self.old,) = {self.write(node)["session"]["cluster"] for node in self.nodes}

    def start(self, node, *flags, cluster=None):
        folder = self.folder_of_n3 if node is self.n3 else "data"
        node.start("--cluster", loopback.members(cluster or self.nodes), "--data-dir", self.stack.dir / folder, *flags)

    def write(self, node):
        return decided(node, type="write", key="x", value=1, session={})

    def lock(self, node):
        """Returns the fencing token of a new lock."""
        while "commit_index" not in (reply := decided(node, type="write", key=f"lock/{next(self.locks)}", value=1, if_index=0)):
            assert reply["reason"] == "index_mismatch", reply  # an earlier attempt has taken effect
        return reply["commit_index"]

    def lose_majority(self):
        """Returns the fencing token of a lock that neither n3 nor the backup has."""
        run(CLIENT, "--connect", self.n3.client, "--timeout-ms=100000", "backup", self.stack.dir / "backup")
        self.n3.kill()
        token = max(self.lock(self.n1) for _ in range(20))
        self.n1.kill()
        self.n2.kill()
        return token

    def force(self):
        for learner in self.learners:  # it keeps running, but cannot be reached for a moment
            learner.relay.next_target = lambda: (loopback.LOCALHOST, self.n1.peer_port)
        self.start(self.n3, f"--force-new-cluster={self.old}")
        self.new = self.write(self.n3)["session"]["cluster"]
        for learner in self.learners:
            del learner.relay.next_target

    def restore(self):
        self.folder_of_n3 = "restored"
        run(NODE, "restore", self.stack.dir / "backup", "--data-dir", self.stack.dir / "restored", "--id=n3")
        self.start(self.n3, "--bootstrap", cluster=[self.n3])
        self.new = self.write(self.n3)["session"]["cluster"]

    def restart_survivor(self):
        self.n3.kill()
        self.start(self.n3)
        self.write(self.n3)

    def await_contact(self, node):
        refusal = f"{node.name} is in cluster {self.old} or is to join it, and n3 in cluster {self.new}"
        fenced = f"{node.name} is fenced"  # the log also quotes the refusals of fenced peers
        wait_for(lambda: refusal in (log := node.log()) or fenced in log, f"the answer of n3 to {node.name}")

    def return_before_an_election(self):
        for node in self.n1, self.n2:
            self.start(node)
            self.await_contact(node)
        return 0

    def return_and_elect(self):
        """Returns the fencing token of a lock that the old cluster grants while it cannot reach n3."""
        self.n3.process.send_signal(signal.SIGSTOP)
        self.start(self.n1)
        self.start(self.n2)
        token = self.lock(self.n1)
        self.n3.process.send_signal(signal.SIGCONT)
        return token

    def takes_writes(self, node):
        self.await_contact(node)

        def outcome():
            reply = node.ask(type="write", key="x", value=2)
            return (reply["type"] == "write_ok" or "is fenced" in reply["text"]) and reply

        return wait_for(outcome, f"a write at {node.name}")["type"] == "write_ok"


class Table(unittest.TestCase):
    def check(self, recover, old_nodes_serve):
        for elect, restarted, has_learner in itertools.product([False, True], repeat=3):
            cell = {"elect": elect, "restarted": restarted, "has_learner": has_learner}
            with self.subTest(**cell), loopback.Stack() as stack:
                recovery = Recovery(stack, has_learner)
                lost = recovery.lose_majority()
                recover(recovery)
                if restarted:
                    recovery.restart_survivor()
                late = recovery.return_and_elect() if elect else recovery.return_before_an_election()
                old_nodes = [recovery.n1, recovery.n2, *recovery.learners]
                found = {"old nodes take writes": {recovery.takes_writes(node) for node in old_nodes},
                         "tokens grow": recovery.lock(recovery.n3) > max(lost, late)}
                self.assertEqual(found, {"old nodes take writes": {old_nodes_serve}, "tokens grow": True})

    def test_after_a_force_only_the_new_cluster_takes_writes(self):
        self.check(Recovery.force, old_nodes_serve=False)

    def test_a_restore_fences_nobody(self):
        self.check(Recovery.restore, old_nodes_serve=True)

    def test_the_error_for_a_write_that_a_force_has_lost_names_the_force(self):
        with loopback.Stack() as stack:
            recovery = Recovery(stack, has_learner=False)
            lost = recovery.lose_majority()
            recovery.force()
            reply = decided(recovery.n3, type="ryw_read", key="x", last_write_index=lost)
            self.assertEqual(reply["reason"], "token_lost_history")
            self.assertIn("forced", reply["text"])


if __name__ == "__main__":
    unittest.main()
