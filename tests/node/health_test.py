"""What `health` says if the nodes do not let the client in, or have full disks."""

import json
import os
import subprocess
import unittest

from loopback import wait_for
from rig import watched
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


class FullDisk(unittest.TestCase):
    def test_a_cluster_is_degraded_until_its_disk_has_room_again(self):
        if subprocess.run([*watched.ON_A_SMALL_DISK, os.environ.get("TEST_TMPDIR", "/mnt"), "true"], check=False).returncode:
            self.skipTest("there are no user namespaces in which to mount a small disk")
        (node,) = self.enterContext(watched.Cluster(["n1"], small_disks=True)).nodes
        health = [CLIENT, "--connect", node.client, "--timeout-ms=100000", "--json", "health"]
        ballast = node.fill_disk()
        while node.put("x", "v" * 20_000)[0] == 200:
            pass
        report = json.loads(run(*health, status=1).stdout)
        self.assertEqual(report["state"], "degraded")
        self.assertEqual(report["nodes"], [{"node": "n1", "role": "voter", "ready": True, "disk_full": True}])
        wait_for(lambda: json.loads(node.get("/live.json")[1])["verdict"].startswith("degraded: the disk of n1 is full"))
        ballast.unlink()
        wait_for(lambda: not node.metrics()["disk_full"])
        self.assertEqual(json.loads(run(*health).stdout)["state"], "healthy")


if __name__ == "__main__":
    unittest.main()
