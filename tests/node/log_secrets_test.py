"""A node or a replica never logs an access token, even if the client sends the token wrongly."""

import json
import socket
import unittest

import loopback
from loopback import wait_for
from rig.nodes import Node
from rig.programs import new_token


class LogSecretsTest(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(loopback.Stack())
        self.token = new_token(self.stack.dir / "tokens", "shop", "admin")
        self.flags = ["--tokens", self.stack.dir / "tokens", "--insecure-network"]

    def start(self, kind):
        """The log shows only the first refusals of a process, so each case needs a new process."""
        node = Node(self.stack, "n1")
        if kind == "node":
            node.start("--cluster", loopback.members([node]), "--bootstrap", "--in-memory", *self.flags)
        else:
            node.start_replica([f"{node.host}:{self.stack.port()}"], *self.flags)
        return node

    def expect_masked(self, node):
        wait_for(lambda: "***" in node.log() or self.token[5:11] in node.log(), "the refusal in the log")
        node.kill()
        secret = self.token.partition(".")[2]
        for at in range(len(secret) - 8):
            self.assertNotIn(secret[at:at + 8], node.log())

    def send(self, node, port, text):
        with socket.create_connection((node.host, port), loopback.TIMEOUT) as connection:
            connection.sendall(text.encode())
            self.assertTrue(connection.recv(1))

    def test_a_wrong_auth_line_is_logged_without_its_token(self):
        auth = {"type": "auth", "msg_id": 1, "token": self.token}
        for kind in "node", "replica":
            for line in (json.dumps({**auth, "msg_id": "1"}), json.dumps({**auth, "token": [self.token]}),
                         json.dumps(auth)[:-1]):
                with self.subTest(kind=kind, line=line):
                    node = self.start(kind)
                    self.send(node, node.client_port, line + "\n")
                    self.expect_masked(node)


if __name__ == "__main__":
    unittest.main()
