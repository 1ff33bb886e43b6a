"""Runs programs under a lock."""

import json
import os
import signal
import subprocess
import sys
import unittest

import tidemark
from loopback import TIMEOUT, wait_for
from rig.child_clock import CLOCKED_CLIENT, ChildClock
from rig.programs import CLIENT
from rig.terminal import Terminal
from served import Served

UNTIL_RENEWAL = 1200  # seconds, for a lifetime of an hour
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
# Its children have stdout too, ignore SIGTERM, and are in another group or session. So the end of stdout shows that
# all have ended.
STUBBORN = ["sh", "-c", """timeout 1000 sh -c "trap '' TERM; setsid sh -c 'echo ready; sleep 1000' & sleep 1000"; :"""]
# Prints who has sent each SIGINT, until SIGTERM comes.
SENDERS = [sys.executable, "-uc", """from signal import *
pthread_sigmask(SIG_BLOCK, [SIGINT, SIGTERM])
print("ready")
while (info := sigwaitinfo([SIGINT, SIGTERM])).si_signo == SIGINT: print(info.si_pid)"""]


class Lock(Served):
    def setUp(self):
        signal.signal(signal.SIGINT, signal.default_int_handler)  # children would inherit that it is ignored
        self.serve(1)

    def hold(self, *words, **options):
        holder = self.spawn("lock", "l", *words, **PIPES, **options)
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

    def test_the_conflict_exit_code_is_only_for_a_lock_that_is_held(self):
        self.client("lock", "l", "--conflict-exit-code", "75", "--", "false", status=1)
        self.client("write", "l", "theirs")
        for code, status in ("75", 75), ("0", 0), ("256", 2), ("-1", 2):
            options = "--max-wait", "0", "--conflict-exit-code", code
            self.assertEqual(self.client("lock", "l", *options, "--", "echo", "ran", status=status), "")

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
        for holder in holders:
            self.assertRegex(holder.communicate()[1], r"\A(.*waiting for the lock l: .*\n)*\Z")
            self.assertEqual(holder.returncode, 0)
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

    def test_a_lost_lock_ends_all_descendants(self):
        clock = ChildClock(self.stack.dir)
        holder = self.hold("--ttl", "1h", "--", *STUBBORN, executable=CLOCKED_CLIENT, env=clock.env)
        self.client("write", "l", "another")
        clock.skip(UNTIL_RENEWAL)
        self.assertIn("may have been lost: its key was changed or deleted; the command was ended", holder.communicate(timeout=TIMEOUT)[1])
        self.assertEqual((holder.returncode, self.client("read", "l")), (4, '"another"\n'))

    def test_no_descendant_outlives_a_killed_client(self):
        holder = self.hold("--ttl", "1h", "--", *STUBBORN)
        holder.kill()
        holder.communicate(timeout=TIMEOUT)
        self.client("lock", "l", "--", "true")

    def test_no_descendant_outlives_a_killed_keeper(self):
        holder = self.hold("--", *STUBBORN)
        os.kill(int(self.client("read", "l").split(":")[1]), signal.SIGKILL)
        holder.communicate(timeout=TIMEOUT)
        self.assertEqual(holder.returncode, 4)

    def test_a_signal_reaches_other_groups_and_sessions(self):
        holder = self.hold("--", "sh", "-c", "setsid sleep 1000 & timeout 1000 sh -c 'echo ready; sleep 1000'; :")
        holder.terminate()
        holder.communicate(timeout=TIMEOUT)
        self.assertEqual((holder.returncode, self.client("count")), (128 + signal.SIGTERM, "0\n"))

    def test_it_names_the_processes_that_survive_a_signal_and_keeps_the_lock(self):
        holder = self.hold("--ttl", "1h", "--", *STUBBORN)
        holder.terminate()
        self.assertRegex(next(line for line in holder.stderr if "yet" not in line), r"keeping the lock until .*: \d+")
        self.assertEqual(self.client("count"), "1\n")

    def test_a_signal_to_the_whole_group_arrives_once(self):
        for inner in [], self.command("lock", "inner", "--"):
            holder = self.hold("--", *inner, *SENDERS, start_new_session=True)
            os.killpg(holder.pid, signal.SIGINT)
            self.assertEqual(int(holder.stdout.readline()), os.getpid())
            holder.terminate()
            self.assertEqual((holder.communicate(timeout=TIMEOUT)[0], holder.returncode), ("", 0))

    def test_a_command_that_ends_by_itself_may_leave_a_daemon(self):
        holder = self.hold("--", "sh", "-c", "exec 3<&0; setsid cat <&3 & echo ready")
        self.assertEqual((holder.wait(TIMEOUT), holder.communicate("alive")[0]), (0, "alive"))

    def test_a_waiter_says_why_it_waits_and_a_signal_ends_it(self):
        for ttl, why in ([], "its key has no lifetime"), (["--ttl", "1h"], '"theirs" holds it'):
            self.client("write", "l", "theirs", *ttl)
            waiter = self.spawn("lock", "l", "--", "echo", "started", **PIPES)
            self.assertIn(f"waiting for the lock l: {why}", next(line for line in waiter.stderr if "yet" not in line))
            waiter.terminate()
            self.assertEqual((waiter.communicate(timeout=TIMEOUT)[0], waiter.returncode), ("", -signal.SIGTERM))

    def test_signals_work_for_process_1(self):
        unshare = ["unshare", "--user", "--map-root-user", "--pid", "--kill-child"]
        if subprocess.run(["env", *unshare, "true"], check=False).returncode:
            self.skipTest("there are no namespaces here")
        command = self.command("lock", "l", "--", "sh", "-c", "timeout 1000 sh -c 'echo >&2; sleep 1000'; :")
        # /proc is still ours, so it tells the id under which we know the process.
        script = 'read pid _ </proc/self/stat; echo $pid; exec "$@"'
        started = []
        for _ in "holder", "waiter":
            process = self.enterContext(subprocess.Popen([*unshare, "sh", "-c", script, "sh", *command], **PIPES))
            self.addCleanup(process.kill)
            started.append((process, int(process.stdout.readline())))
            process.stderr.readline()
        for process, pid in reversed(started):
            os.kill(pid, signal.SIGTERM)
            self.assertEqual(process.wait(TIMEOUT), 128 + signal.SIGTERM)
        self.assertEqual(self.client("count"), "0\n")

    def in_terminal(self, command, dialogue, env=os.environ):
        """Waits for each text, and then types. Returns the exit status."""
        terminal = self.enterContext(Terminal(command, controlling=True, env=env))
        shown = ""
        for expected, typed in dialogue:
            while expected.decode() not in shown:
                shown += terminal.until(".")
            terminal.press(typed)
        return terminal.process.wait(TIMEOUT)

    def test_the_command_can_read_from_the_terminal(self):
        for inner in [], self.command("lock", "inner", "--"), ["timeout", "--foreground", "1000"]:
            command = self.command("lock", "l", "--", *inner, "sh", "-c", 'echo ready; read w; echo "got $w"; read w')
            # Without a shell that could resume it, Ctrl-Z does not stop it.
            self.assertEqual(self.in_terminal(command, [(b"ready", b"one\n"), (b"got one", b"\x1atwo\n")]), 0)

    def test_ctrl_c_ends_the_loop_of_a_shell(self):
        command = self.command("lock", "l", "--", "sh", "-c", "echo ready; read w")
        status = self.in_terminal(["bash", "-c", 'while :; do "$@"; done', "bash", *command], [(b"ready", b"\x03")])
        self.assertEqual((status, self.client("count")), (-signal.SIGINT, "0\n"))

    def test_a_job_that_ctrl_z_has_stopped_keeps_its_lock(self):
        db = self.enterContext(tidemark.Client(self.nodes[0].http, timeout=TIMEOUT))
        clock = ChildClock(self.stack.dir)

        def dialogue():
            yield b"ready", b"\x1a"
            yield b"status 148", b""
            acquired_at = db.read("l").mod_index
            clock.skip(UNTIL_RENEWAL)
            wait_for(lambda: db.read("l").mod_index > acquired_at, "a renewal")
            yield b"", b"\n7\n"

        _, *words = self.command("lock", "l", "--ttl", "1h", "--", "sh", "-c", "echo ready; read w; exit $w")
        shell = ["bash", "-mc", '"$@"; echo status $?; read; fg', "bash", CLOCKED_CLIENT, *words]
        self.assertEqual(self.in_terminal(shell, dialogue(), clock.env), 7)


if __name__ == "__main__":
    unittest.main()
