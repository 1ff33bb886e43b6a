"""What only a client's own connection has, and so no transcript shows.

  protocol_over_tcp_test.py NODE
"""
import contextlib
import hashlib
import json
import os
import pathlib
import signal
import socket
import sys
import tempfile
import unittest

sys.path.insert(0, "tests/released")
import nodes

PROGRAM = pathlib.Path(sys.argv.pop(1)).resolve()
SECRET = "5" * 64


class Connection(unittest.TestCase):
    def serve(self, access=None):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
        self.tokens = folder / "tokens"
        self.tokens.touch(0o600)
        self.tokens.write_text(self.holder("web", access))
        self.cluster = stack.enter_context(nodes.Served(PROGRAM, folder, ["n1"], "--bootstrap"))
        self.cluster.start("n1", *(["--tokens", "tokens", "--insecure-network"] if access else []))
        host, port = self.cluster.address("n1").split(":")
        self.socket = stack.enter_context(socket.create_connection((host, int(port)), nodes.TIMEOUT_S))
        self.lines = stack.enter_context(self.socket.makefile(encoding="utf-8"))

    @staticmethod
    def holder(name, access):
        return f"{name} {access} {hashlib.sha256(SECRET.encode()).hexdigest()}\n"

    def say(self, text):
        self.socket.sendall(text.encode())
        return self.lines.readline()

    def ask(self, **body):
        return json.loads(self.say(json.dumps({"body": {"msg_id": 1, **body}}) + "\n"))["body"]

    def assert_denied(self, reply):
        self.assertEqual((reply["code"], reply.get("reason")), (10, "access_denied"), reply)

    def test_each_reply_has_the_form_of_its_request(self):
        self.serve()
        first = self.say('{"type": "write", "msg_id": 1, "key": "x", "value": "new"}\n'
                         '{"body": {"type": "echo", "msg_id": 2, "echo": 1}}\n')
        self.assertCountEqual([first, self.lines.readline()], [
            '{"type": "write_ok", "in_reply_to": 1, "commit_index": 3}\n',
            '{"body": {"type": "echo_ok", "in_reply_to": 2, "msg_id": 0, "echo": 1}}\n'])

    def test_what_is_wrong_with_a_bare_body_is_said_in_one(self):
        self.serve()
        self.assertEqual(json.loads(self.say('{"type": "read", "msg_id": 1}\n')),
                         {"type": "error", "in_reply_to": 1, "code": 12, "text": "key: expected a value, got nothing"})
        for line, expected in [('{"type": "reed", "msg_id": 2}', (2, 10)), ('{"msg_id": 3}', (3, 12)),
                               ('{"type": "read", "msg_id": 4, "key": x}', (4, 12)),
                               ('{"type": "status"}', (None, 12)), ("?", (None, 12))]:
            reply = json.loads(self.say(line + "\n"))
            self.assertEqual((reply.get("in_reply_to"), reply["code"]), expected, line)
        self.assertEqual(self.ask(type="read")["code"], 12)
        self.assertIn("body", json.loads(self.say("?\n")))

    def test_saved_lines_are_read_as_clean_ones(self):
        self.serve()
        echo = '{"body": {"type": "echo", "msg_id": 1, "echo": 1}}'
        self.socket.sendall(f"\ufeff{echo}\r\n\r\n \t\n{echo} \t\r\n\ufeff\n\n{echo}".encode())
        self.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([json.loads(line)["body"]["type"] for line in self.lines], ["echo_ok"] * 3)

    def test_waiting_for_changes_holds_up_neither_the_connection_nor_a_stop(self):
        self.serve()
        since = self.ask(type="scan")["since"]
        watch = {"type": "changes", "msg_id": 2, "key": "x", "since": since, "max_wait_ms": 60000}
        self.socket.sendall((json.dumps(watch) + "\n").encode() * 2000)
        self.assertEqual(self.ask(type="write", key="y", value=1)["type"], "write_ok")
        self.cluster.processes["n1"].send_signal(signal.SIGTERM)
        self.assertEqual([json.loads(line)["changes"] for line in self.lines], [[]] * 2000)

    def test_too_little_access_has_a_reason(self):
        self.serve("read")
        self.assert_denied(self.ask(type="status"))
        self.assertEqual(self.say(f'{{"type": "auth", "msg_id": 1, "token": "web.{SECRET}"}}\n'),
                         '{"type": "auth_ok", "in_reply_to": 1, "access": "read"}\n')
        self.assert_denied(self.ask(type="delete", key="x"))
        self.assertNotIn("reason", self.ask(type="reed"))

    def test_a_wrong_access_token_has_a_reason_up_to_the_last_time(self):
        self.serve("read")
        for _ in range(3):
            self.assert_denied(self.ask(type="auth", token="web.wrong"))
        self.assertEqual(self.lines.readline(), "")

    def test_a_revoked_access_token_has_a_reason(self):
        self.serve("read")
        self.assertEqual(self.ask(type="auth", token=f"web.{SECRET}")["type"], "auth_ok")
        self.tokens.write_text(self.holder("other", "read"))
        self.cluster.processes["n1"].send_signal(signal.SIGHUP)
        self.assert_denied(json.loads(self.lines.readline())["body"])

    def test_an_access_token_for_a_node_without_any_has_a_reason(self):
        self.serve()
        self.assert_denied(self.ask(type="auth", token=f"web.{SECRET}"))


if __name__ == "__main__":
    unittest.main()
