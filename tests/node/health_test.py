"""What `health` says if the nodes do not let the client in."""

import json
import unittest

from rig.nodes import Cluster
from rig.programs import CLIENT, run


class Credentials(unittest.TestCase):
    def test_nodes_are_not_checked_without_the_right_access_token(self):
        cluster = self.enterContext(Cluster(2, secure=True))
        endpoints = ",".join(node.started.client for node in cluster.nodes)
        client = [CLIENT, "--connect", endpoints, "--ca", cluster.dir / "certs/client-ca.pem", "--timeout-ms=100000"]
        right, wrong = cluster.dir / "read.token", cluster.dir / "wrong.token"
        run(*client, "--token-file", right, "health")
        wrong.touch(0o600)
        wrong.write_text("read." + "0" * 64)
        for token in [], ["--token-file", wrong]:
            with self.subTest(token):
                self.assertRegex(run(*client, *token, "health", status=1).stdout, r"^(\S+ +- +not checked: .*\n){2}unknown: ")
                health = json.loads(run(*client, *token, "--json", "health", status=1).stdout)
                self.assertEqual([node["ready"] for node in health["nodes"]], [None, None])
                self.assertEqual((health["state"], health["may_stop"]), ("unknown", False))


if __name__ == "__main__":
    unittest.main()
