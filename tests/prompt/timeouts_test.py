"""Measures how long the client waits for nodes that do not answer."""

import signal
import socket
import subprocess
import unittest

from idle_clock import IdleClock
from loopback import Stack, start_cluster, wait_for
from rig.programs import CLIENT

SLACK_MS = 400  # for the steps of the clock that messages take


class Timeouts(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.clock = IdleClock(self.stack.dir)

    def start(self, *words):
        self.client = self.enterContext(subprocess.Popen(
            [CLIENT, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0,
            env={"TMPDIR": str(self.stack.dir), **self.clock.env}))
        self.addCleanup(self.client.kill)

    def start_at_silent_endpoint(self, *words):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.start(f"--connect=127.0.0.1:{silent.getsockname()[1]}", *words)

    def type(self, *commands):
        self.client.stdin.write("".join(f"{command}\n" for command in commands).encode())

    def ms_until(self, text):
        ms, shown = 0, ""
        while text not in shown:
            ms += self.clock.run_until_readable(self.client.stdout)
            self.assertTrue(line := self.client.stdout.readline(), shown)
            shown += line.decode()
        return ms

    def shows_after(self, ms, text):
        self.assertAlmostEqual(self.ms_until(text), ms, delta=SLACK_MS, msg=text)

    def test_a_write_waits_for_the_timeout_and_as_long_again_for_its_outcome(self):
        self.start("--node=node/node", "--json", "--timeout-ms=2000")
        self.type("write x 1", "partition n1 | n2 | n3")
        self.ms_until("partition_ok")
        self.type("write x 2")
        self.shows_after(2000, "no_answer")
        self.shows_after(2000, "fate_not_known")

    def test_a_read_is_called_slow_after_a_second_and_given_up_at_the_timeout(self):
        self.start("--node=node/node", "--timeout-ms=3000")
        self.type("kill n2", "kill n3")
        self.ms_until("killed n3")
        self.type("read x")
        self.shows_after(1000, "n1 has not answered for a second")
        self.shows_after(2000, "n1 has not answered within")

    def test_the_default_timeout_is_twelve_seconds(self):
        self.start_at_silent_endpoint("read", "x")
        self.shows_after(12_000, "has not answered within")

    def test_a_script_at_the_nearest_node_does_not_wait_for_the_name_of_a_silent_one(self):
        self.start_at_silent_endpoint("--route=nearest", "-c", "session")
        self.shows_after(0, "last_write_index 0")

    def test_a_backup_waits_for_a_piece_until_the_timeout(self):
        self.start_at_silent_endpoint("--timeout-ms=1500", "backup", self.stack.dir / "backup")
        self.shows_after(1500, "no backup was made")

    def start_with_a_hung_member(self, *words):
        leader, learner = start_cluster(self.stack, 2, "--in-memory", "--learners=n2")
        health = [CLIENT, "--connect", leader.client, "health"]
        wait_for(lambda: subprocess.run(health, capture_output=True, check=False).returncode == 0, "a healthy cluster")
        learner.process.send_signal(signal.SIGSTOP)
        self.start("--connect", leader.client, *words)

    def test_health_waits_two_and_a_half_seconds_for_a_member_that_hangs(self):
        self.start_with_a_hung_member("health")
        self.shows_after(2500, "has not answered within")

    def test_a_timeout_limits_the_whole_of_health(self):
        self.start_with_a_hung_member("--timeout-ms=1000", "health")
        self.shows_after(1000, "has not answered within")


if __name__ == "__main__":
    unittest.main()
