"""Types the recipes of docs/security.md that lock certificates out, and asks a running node whom it still serves."""

import re
import shutil
import textwrap
import unittest

import loopback
from loopback import wait_for
from rig.nodes import Node
from rig.pages import TOP
from rig.programs import CLIENT, NODE, run

RENEWAL = "tidemark-node certs certs n1"


def steps(heading):
    section = (TOP / "docs/security.md").read_text().split(f"## {heading}\n")[1].partition("\n## ")[0]
    blocks = re.findall(r"^ *```sh\n(.*?)^ *```$", section, re.MULTILINE | re.DOTALL)
    return [textwrap.dedent(block).replace("10.0.0.1", "127.0.0.1") for block in blocks]


class Recipes(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(loopback.Stack())
        self.dir, self.node = stack.dir, Node(stack, "n1")
        self.type(RENEWAL)
        shutil.copytree(self.dir / "certs", self.dir / "former")
        self.node.start("--cluster", loopback.members([self.node]), "--bootstrap", "--in-memory",
                        "--client-cert", self.dir / "certs/n1-client.pem", "--client-key", self.dir / "certs/n1-client.key",
                        "--client-ca", self.dir / "certs/client-ca.pem")
        self.await_access("former/admin", "former/write")

    def type(self, text, status=0):
        return run("bash", "-c", f'tidemark-node() {{ "$0" "$@"; }}\n{text}', NODE, cwd=self.dir, status=status).stdout

    def writes(self, stem):
        write = (f"'{CLIENT}' --connect {self.node.client} --ca certs/client-ca.pem --cert {stem}.pem --key {stem}.key "
                 "--timeout-ms 1000 write x 1")
        return self.type(f"{write} >/dev/null; echo $?") == "0\n"

    def await_access(self, *allowed, refused=()):
        """The allowed certificates come before and after, so a node that serves nobody proves no refusal."""
        wait_for(lambda: all(map(self.writes, allowed)) and not any(map(self.writes, refused)) and self.writes(allowed[0]),
                 f"the node to serve {allowed} and not {refused}")

    def test_a_change_of_the_cas_ends_with_trust_in_the_new_ones_alone(self):
        add, change, remove = steps("Changing a CA")
        self.type(add)
        self.await_access("new/admin", "former/admin")
        self.type(change)
        self.await_access("certs/admin", "former/admin")
        self.type("tidemark-node certs former n4 && cp former/n4.* certs")  # a node that was added after the first step
        self.type(remove.replace(" n3=", " n4 n3="))
        self.await_access("certs/admin", refused=["former/admin"])
        self.type("openssl verify -CAfile certs/peer-ca.pem certs/n1.pem certs/n4.pem")
        self.type("openssl verify -CAfile certs/peer-ca.pem former/n1.pem", status=2)

    def test_a_revocation_during_a_change_of_the_cas_outlasts_it(self):
        (revoke,) = steps("Creating a revocation list")
        add, change, remove = steps("Changing a CA")
        for step in revoke, add, change, "mkdir leaked && cp certs/admin.* leaked", revoke, remove:
            self.type(step)
        self.await_access("certs/admin", refused=["leaked/admin", "former/write"])

    def test_revocations_add_up_and_outlast_a_renewal_of_the_ca(self):
        (revoke,) = steps("Creating a revocation list")
        self.type(revoke)
        self.await_access("former/write", refused=["former/admin"])
        self.type(revoke.replace("admin.pem", "write.pem"))
        self.type(RENEWAL)
        self.await_access("certs/admin", "certs/write", refused=["former/admin", "former/write"])
        self.type(f"rm certs/client-ca.pem && {RENEWAL} && cat certs/client-ca.crl >>certs/client-ca.pem")
        self.await_access("certs/admin", refused=["former/admin", "former/write"])

    def test_the_certificate_of_a_node_is_revoked_only_by_its_own_ca(self):
        (revoke,) = steps("Creating a revocation list")
        revoke = revoke.replace("admin.pem", "n1.pem")
        self.type(revoke, status=2)
        self.type(revoke.replace("client-ca", "peer-ca"))
        self.type(RENEWAL)
        self.type("openssl verify -crl_check -CAfile certs/peer-ca.pem certs/n1.pem")
        self.type("openssl verify -crl_check -CAfile certs/peer-ca.pem former/n1.pem", status=2)


if __name__ == "__main__":
    unittest.main()
