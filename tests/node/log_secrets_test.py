"""A node or a replica never logs a value or an access token, even if the client sends it wrongly."""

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
        wait_for(lambda: any(sign in node.log() for sign in ("refused a message", "***", self.token[5:11])), "the refusal in the log")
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

    def test_a_refused_write_is_logged_without_its_value(self):
        write = json.dumps({"type": "write", "msg_id": 1, "key": "login", "value": {"hunter2": "hunter2"}, "ttl_ms": 0})
        for kind in "node", "replica":
            for line in write, write.replace('"}', '" x}'), write.replace('"value"', '"if_index"'):
                with self.subTest(kind=kind, line=line):
                    node = self.start(kind)
                    self.send(node, node.client_port, line + "\n")
                    self.expect_masked(node)
                    self.assertNotIn("hunter2", node.log())

    def test_a_token_in_the_wrong_place_of_a_request_is_not_logged(self):
        misdirected = json.dumps({"dest": self.token, "body": {"type": "status", "msg_id": 1}}) + "\n"
        headers = [f"Host: Authorization: Bearer {self.token}", f"Host: localhost\r\nTidemark-{self.token}: 1"]
        for kind in "node", "replica":
            for text in misdirected, *(f"GET /v1/keys/x HTTP/1.1\r\n{header}\r\n\r\n" for header in headers):
                with self.subTest(kind=kind, text=text):
                    node = self.start(kind)
                    self.send(node, node.client_port if text == misdirected else node.http_port, text)
                    self.expect_masked(node)

    def test_a_replica_does_not_log_its_own_token_if_its_upstream_echoes_it(self):
        (self.stack.dir / "token").touch(0o600)
        (self.stack.dir / "token").write_text(self.token)
        replica = Node(self.stack, "r1")
        with socket.create_server((replica.host, 0)) as echo:
            echo.settimeout(loopback.TIMEOUT)
            replica.start_replica([f"{replica.host}:{echo.getsockname()[1]}"], "--token-file", self.stack.dir / "token",
                                  *self.flags)
            with echo.accept()[0] as connection, connection.makefile("rb") as lines:
                connection.sendall(lines.readline())
                self.expect_masked(replica)


if __name__ == "__main__":
    unittest.main()
