"""A node or replica serves no stranger, and a replica sends no access token in plain text, unless the operator asks."""
import itertools
import unittest

from loopback import Stack
from rig.programs import NODE, new_token, run

SERVE = "serve", "--id=n1", "--cluster=n1=127.0.0.1", "--in-memory", "--peer-listen=127.0.0.1:0"
REPLICA = "replica", "--from=127.0.0.1:1"


class Exposure(unittest.TestCase):
    """Only asks --print-config, which checks as a start does, and opens no port."""

    def setUp(self):
        self.dir = self.enterContext(Stack()).dir
        run(NODE, "certs", self.dir / "certs", "n1")
        (self.dir / "token").write_text(new_token(self.dir / "tokens", "app", "write"))

    def check(self, *words, status=0):
        return run(NODE, *words, "--print-config", cwd=self.dir, status=status).stderr

    def test_tls_alone_is_not_enough_beyond_loopback(self):
        tls = "--client-cert=certs/n1-client.pem", "--client-key=certs/n1-client.key"
        for command, port in itertools.product((SERVE, REPLICA), ("--client-listen", "--http-listen")):
            with self.subTest(command=command[0], port=port):
                self.check(*command, *tls, port, "127.0.0.1")
                exposed = *command, *tls, port, "0.0.0.0"
                self.assertIn("use --tokens or --client-ca, or allow it with --insecure-network",
                              self.check(*exposed, status=2))
                for way_on in "--tokens=tokens", "--client-ca=certs/client-ca.pem", "--insecure-network":
                    self.check(*exposed, way_on)

    def test_the_access_token_of_a_replica_needs_tls_even_on_loopback(self):
        self.assertIn("use --ca, or allow it with --insecure-network", self.check(*REPLICA, "--token-file=token", status=2))
        for way_on in "--ca=certs/client-ca.pem", "--insecure-network":
            self.check(*REPLICA, "--token-file=token", way_on)


if __name__ == "__main__":
    unittest.main()
