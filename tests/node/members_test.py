"""A change of the members succeeds only when it is complete, and a removed machine gets no more data."""

import subprocess
import unittest

import loopback
from rig.programs import CLIENT, ENVIRONMENT, run
from rig.watched import Cluster
from unattended import Case, await_log, await_members


class Changes(unittest.TestCase):
    def members(self, node, *words, timeout_ms=100_000, status=0):
        return run(CLIENT, "--connect", node.client, f"--timeout-ms={timeout_ms}", "members", *words, status=status).stdout

    def test_a_replacement_by_a_node_that_does_not_run_is_no_success(self):
        (node,) = self.enterContext(Cluster(["n1"])).nodes
        self.members(node, "replace", "n1", f"n2={node.host}:7499", timeout_ms=2000, status=4)
        self.members(node, "replace", "n1", "n3", f"{node.host}:7498", "--no-wait")
        listed = {member["node"]: member for member in node.ask(type="members")["members"]}
        self.assertEqual((listed["n1"]["role"], listed["n2"]["peer"]), ("voter", f"{node.host}:7499"))

    def test_a_script_is_told_why_it_waits_and_how_to_go_on(self):
        (node,) = self.enterContext(Cluster(["n1"])).nodes
        command = [CLIENT, "--connect", node.client, "--timeout-ms=30000", "members", "replace", "n1", f"n2={node.host}:7499"]
        with subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as client:
            said = next((line for line in client.stderr if "--no-wait" in line), "")
            client.kill()
        self.assertIn("n2 has not joined yet", said)

    def test_a_demotion_and_a_removal_are_complete_when_they_succeed(self):
        node = self.enterContext(Cluster()).nodes[0]
        for words, roles in (["demote", "n2"], ["voter", "learner", "voter"]), (["remove", "n3"], ["voter", "learner"]):
            self.members(node, *words)
            reply = node.ask(type="members")
            self.assertEqual(([member["role"] for member in reply["members"]], reply["changing"]), (roles, False))


class Machines(Case):
    def test_the_end_of_a_chain_of_replacements_joins_although_the_others_never_ran(self):
        (n1,) = self.cluster(1)
        n2, n3, n4 = (loopback.Node(self.stack, name) for name in ("n2", "n3", "n4"))
        self.client(n1, "members", "add", "n2", n2.peer)
        self.client(n1, "members", "replace", "n2", "n3", n3.peer, "--no-wait")
        self.assertEqual([member["node"] for member in n1.ask(type="members")["members"]], ["n1", "n3"])
        self.serve(n4, [n1, n4])
        self.client(n1, "--timeout-ms=100000", "members", "replace", "n3", "n4", n4.peer)
        self.client(n1, "--timeout-ms=100000", "members", "--wait")
        self.assertEqual([(member["node"], member["role"]) for member in n1.ask(type="members")["members"]],
                         [("n1", "voter"), ("n4", "voter")])

    def test_a_removed_machine_that_starts_empty_gets_no_data_until_it_is_added(self):
        # The leader refuses a removal or a transfer if it has not heard from n2 within an election timeout.
        patient = "--election-timeout-ms", 4000, 8000
        n1, n2, n3 = nodes = self.cluster(3, *patient)
        for changes_leader in False, True:
            with self.subTest(changes_leader=changes_leader):
                self.client(n1, "--timeout-ms=100000", "transfer", "n1")
                self.client(n1, "--timeout-ms=100000", "members", "remove", "n3")
                self.lose_volume(n3)
                if changes_leader:
                    self.client(n1, "--timeout-ms=100000", "transfer", "n2")
                connections = [node.log().count("connected to n3") for node in (n1, n2)]
                self.serve(n3, nodes, *patient)
                for node, count in zip((n1, n2), connections):
                    loopback.wait_for(lambda node=node, count=count: node.log().count("connected to n3") > count)
                for value in range(20):
                    self.client(n1, "write", "k", value)
                await_log(n3, "is not a member yet")
                self.assertEqual(n3.ask(type="status")["last_index"], 0)
                self.client(n1, "--timeout-ms=100000", "members", "add", "n3", n3.peer, "--wait")
                await_members(*nodes)


if __name__ == "__main__":
    unittest.main()
