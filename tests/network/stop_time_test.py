"""Measures how long a node takes to exit after SIGTERM. //tests/harness:resources_test adds a disk that hangs."""

import json
import signal
import socket
import unittest

from idle_clock import IdleClock
from loopback import TIMEOUT, Node, Stack, members

SLACK_MS = 400  # for the steps of the clock that messages take


class StopTime(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(Stack())
        self.clock = IdleClock(stack.dir)
        nodes = [Node(stack, name) for name in ("n1", "n2", "n3")]
        for node in nodes:
            # A leader whose followers hang must not step down before its time for the handover is over.
            node.start("--cluster", members(nodes), "--bootstrap", "--in-memory", "--election-timeout-ms", 2000, 2500,
                       "--request-timeout-ms=60000", env=self.clock.env)
        for node in nodes:
            self.assertEqual(self.ask(node, type="write", key="x", value=1)["type"], "write_ok")
        leader = self.ask(nodes[0], type="status")["leader"]
        self.leader, *self.followers = sorted(nodes, key=lambda node: node.name != leader)

    def send(self, node, *bodies):
        connection = self.enterContext(socket.create_connection((node.host, node.client_port), TIMEOUT))
        for number, body in enumerate(bodies, 1):
            connection.sendall(json.dumps({"body": {"msg_id": number, **body}}).encode() + b"\n")
        return self.enterContext(connection.makefile("rb", buffering=0))

    def receive(self, replies):
        self.clock.run_until_readable(replies)
        return json.loads(replies.readline())["body"]

    def ask(self, node, **body):
        return self.receive(self.send(node, body))

    def ms_to_stop(self, node):
        node.process.terminate()
        ms = self.clock.run_until(lambda: node.process.poll() is not None)
        self.assertEqual(node.process.returncode, 0)
        return ms

    def ms_to_stop_with_an_open_write(self, node):
        for other in {self.leader, *self.followers} - {node}:
            other.process.send_signal(signal.SIGSTOP)
        self.clock.run_until(lambda: True)  # waits until the signals have taken effect
        replies = self.send(node, {"type": "write", "key": "x", "value": 2}, {"type": "echo", "echo": 1})
        self.assertEqual(self.receive(replies)["type"], "echo_ok")
        ms = self.ms_to_stop(node)
        self.assertEqual(self.receive(replies)["type"], "error")
        return ms

    def test_a_leader_hands_over_and_exits_within_a_second(self):
        self.assertLess(self.ms_to_stop(self.leader), 1000)
        self.assertIn("leader", [self.ask(node, type="status")["role"] for node in self.followers])

    def test_a_follower_gives_an_open_write_three_seconds(self):
        self.assertAlmostEqual(self.ms_to_stop_with_an_open_write(self.followers[0]), 3000, delta=SLACK_MS)

    def test_a_leader_gives_its_handover_one_second_and_an_open_write_three_more(self):
        self.assertAlmostEqual(self.ms_to_stop_with_an_open_write(self.leader), 4000, delta=SLACK_MS)


if __name__ == "__main__":
    unittest.main()
