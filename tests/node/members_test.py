"""A change after which a machine may be switched off succeeds only when it is complete."""

import subprocess
import unittest

from rig.programs import CLIENT, ENVIRONMENT, run
from rig.watched import Cluster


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


if __name__ == "__main__":
    unittest.main()
