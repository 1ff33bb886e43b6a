#!/usr/bin/env python3
"""The log, the metrics and `health` agree on what expires. common/tls/tls_test.cc has the table of all cases."""
import re
import unittest

from loopback import wait_for
from rig.programs import CLIENT, run, temporary_folder
from rig.watched import Cluster


class Expiry(unittest.TestCase):
    def test_neither_a_daily_certificate_nor_a_new_ca_hides_the_end_of_the_old_ca(self):
        folder = temporary_folder(self)
        run("common/tls/chains_for_test.sh", folder)
        (folder / "ca.pem").write_text((folder / "old.pem").read_text() + (folder / "new.pem").read_text())
        flags = ["--bootstrap", f"--peer-cert={folder}/daily.pem", f"--peer-key={folder}/leaf.key",
                 f"--peer-ca={folder}/ca.pem", "--peer-cert-name=db.example"]
        (node,) = self.enterContext(Cluster(["n1"], flags)).nodes

        samples = re.findall(r'tidemark_certificate_(\w+)_seconds\{port="peers"\} (\d+)', node.get("/metrics")[1])
        self.assertEqual([(name, round(int(seconds) / 86400)) for name, seconds in samples],
                         [("remaining", 1), ("lifetime", 1), ("expiring", 10)])
        health = run(CLIENT, "--connect", node.client, "--timeout-ms=60000", "health")
        self.assertRegex(health.stdout + health.stderr, "the peers of n1 expires in (9|10) days")
        wait_for(lambda: "ca.pem expires within 10 days" in node.log())
        self.assertNotIn("daily.pem expires", node.log())


if __name__ == "__main__":
    unittest.main()
