"""Runs each scenario against the libraries for Python, JavaScript and C++, which do the same job.

Each library runs in a process that reads a command in each line, and prints the result. A "hurried" command gives its
call 100 ms, which is less than the client waits before it asks another endpoint.
"""

import contextlib
import json
import os
import pathlib
import re
import select
import socket
import subprocess
import sys
import unittest

import tidemark
from languages import runnable
from link import Link
from loopback import TIMEOUT, Stack, in_background, start_cluster, wait_for

HERE = pathlib.Path(__file__).absolute().parent
PROGRAMS = runnable({"python": [sys.executable, HERE / "parity_user.py"],
                     "javascript": ["node", HERE / "parity_user.js"],
                     "cpp": [os.environ.get("PARITY_USER", "client/testing/parity_user")]})
SHORT_MS = 1000  # the timeout of a client whose calls are meant to fail at first
STACK = Stack()


def start_node(*flags):
    node, = start_cluster(STACK, 1, "--in-memory", *flags)
    wait_for(lambda: node.ask(type="write", key="ready", value=1)["type"] == "write_ok", "a leader")
    return node


def setUpModule():
    unittest.addModuleCleanup(STACK.close)
    Scenarios.node = start_node("--max-answer-bytes", 65536)


def refusal_of(request):
    """Returns what a node that was removed from its cluster answers."""
    if request.startswith(b"{"):
        return b"".join(b'{"body": {"type": "error", "in_reply_to": %s, "code": 11, "text": "removed"}}\n' % number
                        for number in re.findall(rb'"msg_id": ?(\d+)', request))
    body = json.dumps({"status": 503, "detail": "removed", "effect": "none", "code": 11})
    head = f"HTTP/1.1 503 Removed\r\nContent-Type: application/problem+json\r\nContent-Length: {len(body)}\r\n\r\n"
    return (head + body).encode()


class Balancer:
    """Forwards new connections to `port`. `spoil` makes the open connections answer with a function's result."""

    def __init__(self, stack, port):
        self.port, self._answers = port, {}
        listening = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        stack.callback(listening.shutdown, socket.SHUT_RDWR)
        self.endpoint = f"127.0.0.1:{listening.getsockname()[1]}"
        in_background(self._accept, listening)

    def spoil(self, answer):
        self._answers.update(dict.fromkeys(list(self._answers), answer))

    def _accept(self, listening):
        with contextlib.suppress(OSError):
            while True:
                in_background(self._serve, listening.accept()[0])

    def _serve(self, near):
        self._answers[near] = None
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port)) as far:
            while data := (source := select.select([near, far], [], [])[0][0]).recv(1 << 16):
                if source is near and self._answers[near]:
                    near.sendall(self._answers[near](data))
                else:
                    (far if source is near else near).sendall(data)


class Scenarios:
    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())
        self.db = self.enterContext(tidemark.Client(self.node.http, timeout=TIMEOUT))
        self.port, self.key = self.port_of(self.node), self.id()
        self.endpoint = f"127.0.0.1:{self.port}"

    def port_of(self, node):
        return node.client_port if self.language == "cpp" else node.http_port

    def start(self, endpoints, timeout_ms=TIMEOUT * 1000):
        user = self.stack.enter_context(subprocess.Popen([*PROGRAMS[self.language], endpoints, str(int(timeout_ms))],
                                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.stack.callback(user.kill)

        def run(verb):
            print(verb, self.key, file=user.stdin, flush=True)
            return user.stdout.readline().strip()

        return run

    def succeeds_at_last(self, run, verb):
        wait_for(lambda: run(verb) == "ok", f"a success of {verb}")

    def hung_endpoint(self):
        return f"127.0.0.1:{self.stack.enter_context(socket.create_server(('127.0.0.1', 0))).getsockname()[1]}"

    def test_a_bad_connection_to_a_load_balancer_is_replaced(self):
        balancer = Balancer(self.stack, self.port)
        run = self.start(balancer.endpoint, SHORT_MS)
        self.succeeds_at_last(run, "put")
        for answer, verb in (refusal_of, "get"), (lambda _: b"", "put"):
            balancer.spoil(answer)
            self.succeeds_at_last(run, verb)

    def test_hurried_calls_leave_endpoints_that_hang(self):
        for verb in "hurried_get", "hurried_gets", "hurried_put":
            self.succeeds_at_last(self.start(f"{self.hung_endpoint()},{self.endpoint}", SHORT_MS), verb)

    def test_hurried_calls_find_an_endpoint_that_has_failed_before(self):
        link = Link(self.stack, self.port)
        link.go_down()
        run = self.start(f"{self.hung_endpoint()},{link.endpoint}", SHORT_MS)
        self.assertIn("error", run("get"))
        link.is_down = False
        self.succeeds_at_last(run, "hurried_get")

    def test_a_hurried_watch_advances_while_other_keys_are_written(self):
        run = self.start(self.endpoint)
        run("hurried_watch")
        index = self.db.put("other", 1).mod_index
        wait_for(lambda: int(run("hurried_watch").split(":")[1]) >= index, "a newer position")

    def test_concurrent_first_writes_all_name_the_endpoint_that_failed(self):
        dead = f"127.0.0.1:{STACK.port()}"
        for error in self.start(dead, SHORT_MS)("puts").split("\t"):
            self.assertRegex(error, f"^error: .*{dead}")

    def test_concurrent_first_writes_share_a_client_id(self):
        link = Link(self.stack, self.port)
        self.assertEqual(self.start(link.endpoint)("puts"), "ok")
        self.assertEqual(link.count(rb'/v1/clients|"open"'), 1)

    def test_a_release_reports_a_lock_that_was_lost_with_its_cluster(self):
        balancer = Balancer(self.stack, self.port)
        run = self.start(balancer.endpoint)
        self.assertEqual(run("lock"), "ok")
        balancer.port = self.port_of(start_node())
        balancer.spoil(lambda _: b"not a reply\r\n\r\n")
        self.assertEqual(run("release"), "lost")

    def test_delete_prefix_deletes_a_value_that_is_too_large_for_an_answer(self):
        for name, value in ("a", 1), ("b", "x" * 100_000), ("c", 1):
            self.db.put(self.key + name, value)
        self.assertEqual((self.start(self.endpoint)("delete_prefix"), self.db.count(self.key)), ("ok", 0))

    def test_a_scan_repeats_no_key_if_the_long_last_key_of_a_page_is_deleted(self):
        keys = [f"{self.key}{'x' * 10_000}{number}" for number in range(5)]
        self.db.txn([("w", key, 1) for key in keys])
        link = Link(self.stack, self.port)
        link.on_next_request(rb'cursor=|"after"', lambda: self.db.delete(keys[2]))
        self.assertEqual((self.start(link.endpoint)("scan"), self.db.count(self.key)), ("5", 4))

    def test_update_keeps_the_longest_ttl(self):
        self.db.put(self.key, 1, ttl=3650 * 86400)
        self.assertEqual(self.start(self.endpoint)("update"), "ok")
        self.assertGreater(self.db.read(self.key).ttl, 3649 * 86400)


for language in PROGRAMS:
    globals()[language] = type(language, (Scenarios, unittest.TestCase), {"language": language})

if __name__ == "__main__":
    unittest.main()
