"""Runs programs under a lock."""

import json
import os
import pty
import select
import signal
import subprocess
import unittest

import tidemark
from loopback import TIMEOUT, wait_for
from served import CLIENT, Served

PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
# Its child has stdout too, and ignores SIGTERM. So the end of stdout shows that the whole group has ended.
STUBBORN = ["sh", "-c", "(trap '' TERM; echo ready; exec sleep 1000) & wait"]


class Lock(Served):
    def setUp(self):
        self.serve(1)

    def hold(self, *words):
        holder = self.spawn("lock", "l", *words, **PIPES)
        self.assertEqual(holder.stdout.readline(), "ready\n")
        return holder

    def test_the_command_gets_its_words_and_tokens_and_decides_the_status(self):
        script = 'echo "$TIDEMARK_FENCING_TOKEN" "$TIDEMARK_SESSION_TOKEN" "$@"; exit 7'
        file = self.stack.dir / "session"
        first, session, *words = self.client("lock", "l", "--session-file", file, "--", "sh", "-c", script, "sh", "--json", "--ttl=", "--",
                                             status=7).split()
        self.assertEqual(words, ["--json", "--ttl=", "--"])
        self.assertGreaterEqual(int(session.split(":")[1]), int(first))
        self.assertIn(session, file.read_text())
        self.assertEqual(self.client("count"), "0\n")
        self.assertGreater(int(self.client("lock", "l", "--", "sh", "-c", script, status=7).split()[0]), int(first))

    def test_it_is_held_while_a_child_outlives_the_command(self):
        # The child says "ready" when the command has gone, and ends with stdin.
        child = "while kill -0 $$ 2>/dev/null; do :; done; echo ready; cat <&3"
        holder = self.hold("--ttl", "1h", "--", "sh", "-c", f"exec 3<&0; ({child}) & exit 7")
        self.client("lock", "l", "--max-wait", "200ms", "--", "true", status=1)
        self.assertEqual((holder.communicate(), holder.returncode), (("", ""), 7))
        self.assertEqual(self.client("count"), "0\n")

    def test_mistakes_leave_no_lock(self):
        self.client("lock", "l", "--", "no-such-program", status=127)
        self.assertIn("cannot start no-such-program", self.errors)
        for words in ["l"], ["l", "true"], ["l", "--"], ["--", "true"], ["l", "--ttl", "1ms", "--", "true"]:
            self.client("lock", *words, status=2)
        self.assertIn("only as a single command", self.client(given="lock l -- true", status=1))
        self.assertEqual(self.client("count"), "0\n")

    def test_holders_take_turns(self):
        add = f'n=$({CLIENT} --connect {self.connect} read n) && {CLIENT} --connect {self.connect} write n $((n + 1))'
        self.client("write", "n", "0")
        holders = [self.spawn("lock", "l", "--ttl", "1h", "--", "sh", "-c", add, **PIPES) for _ in range(6)]
        self.assertEqual([(*holder.communicate()[1:], holder.returncode) for holder in holders], [("", 0)] * 6)
        self.assertEqual(self.client("read", "n"), "6\n")

    def test_it_excludes_a_holder_in_python(self):
        db = tidemark.Client(self.nodes[0].http, timeout=TIMEOUT)
        self.addCleanup(db.close)
        with db.lock("42", ttl=3600) as held:
            self.assertEqual(json.loads(self.client("--json", "lock", "42", "--max-wait", "0", "--", "true", status=1))["reason"], "lock_held")
            waiter = self.spawn("lock", "42", "--ttl", "1h", "--", "sh", "-c", "echo $TIDEMARK_FENCING_TOKEN; cat", **PIPES)
        self.assertGreater(int(waiter.stdout.readline()), held.fencing_token)
        with self.assertRaises(tidemark.LockTimeout), db.lock("42", timeout=0):
            pass
        waiter.stdin.close()
        with db.lock("42", timeout=TIMEOUT):
            self.assertEqual(waiter.wait(), 0)

    def test_signals_are_forwarded(self):
        for number in signal.SIGTERM, signal.SIGUSR1:
            holder = self.hold("--", "sh", "-c", "echo ready; exec cat")
            holder.send_signal(number)
            self.assertEqual(holder.wait(TIMEOUT), 128 + number)
            self.assertEqual(self.client("count"), "0\n")

    def test_a_lost_lock_ends_the_group(self):
        holder = self.hold("--ttl", "6s", "--", *STUBBORN)
        self.client("write", "l", "another")
        self.assertIn("may have been lost: its key was changed or deleted; the command was ended", holder.communicate(timeout=TIMEOUT)[1])
        self.assertEqual((holder.returncode, self.client("read", "l")), (4, '"another"\n'))

    def test_the_group_does_not_outlive_a_killed_client(self):
        holder = self.hold("--ttl", "3s", "--", *STUBBORN)
        holder.kill()
        holder.communicate(timeout=TIMEOUT)
        self.client("lock", "l", "--", "true")

    def test_the_command_can_read_from_the_terminal(self):
        pid, terminal = pty.fork()
        if pid == 0:
            os.execv(CLIENT, self.command("lock", "l", "--", "sh", "-c", 'echo ready; read word; echo "got $word"; read word'))
        self.addCleanup(os.close, terminal)
        shown = b""
        for expected, typed in (b"ready", b"one\n"), (b"got one", b"\x1atwo\n"):    # Ctrl-Z does not stop it
            while expected not in shown:
                self.assertTrue(select.select([terminal], [], [], TIMEOUT)[0], shown)
                shown += os.read(terminal, 4096)
            os.write(terminal, typed)
        self.assertEqual(wait_for(lambda: (ended := os.waitpid(pid, os.WNOHANG))[0] and ended)[1], 0)


if __name__ == "__main__":
    unittest.main()
