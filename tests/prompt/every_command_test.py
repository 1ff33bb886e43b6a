"""Runs each command with an output that fails, at silent endpoints, and with options in every position."""

import contextlib
import fcntl
import itertools
import json
import os
import pathlib
import re
import select
import signal
import socket
import subprocess
import unittest

import command_table
from loopback import TIMEOUT, wait_for
from rig.child_clock import CLOCKED_CLIENT, ChildClock
from rig.programs import CLIENT, ENVIRONMENT, NODE, temporary_folder
from rig.terminal import Terminal
from served import Served

PROMPT = r"@\d+> \Z"


def is_blocked(process):
    """Whether the process waits for room in a pipe or a terminal, or for the reader of a named pipe."""
    place = pathlib.Path(f"/proc/{process.pid}/wchan").read_text()
    return re.search("pipe_write|pipe_wait|wait_for_partner|fifo_open|wait_woken", place)


class Case(Served):
    def setUp(self):
        signal.signal(signal.SIGINT, signal.default_int_handler)  # the client would inherit an ignored signal
        self.folder = temporary_folder(self)
        (self.node,) = self.serve(1)
        self.prepare()

    def prepare(self):
        command_table.prepare(self.node, self.folder)

    def finish(self, *words, stdout=subprocess.PIPE):
        return subprocess.run(self.command(*words), cwd=self.folder, env=ENVIRONMENT, check=False, errors="replace",
                              stdin=subprocess.DEVNULL, stdout=stdout, stderr=subprocess.PIPE, timeout=TIMEOUT)


class FullOutput(Case):
    def test_the_status_is_1_only_if_the_command_had_no_effect(self):
        for words in command_table.lines():
            with self.subTest(words=words), open("/dev/full", "w") as full:
                self.prepare()
                usual = self.finish(*words)
                self.prepare()
                before = self.node.ask(type="status")["commit_index"]
                status = self.finish(*words, stdout=full).returncode
                has_effect = self.node.ask(type="status")["commit_index"] > before or words[0] in ("transfer", "fate")
                lost = 6 if "--keep" in words else 4 if has_effect else 1
                self.assertEqual(status, lost if usual.stdout else usual.returncode)


class BlockedOutput(Case):
    def full_pipe(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
        return writer

    def start(self, command, **options):
        process = self.enterContext(subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL, **options))
        self.addCleanup(process.kill)
        wait_for(lambda: process.poll() is not None or is_blocked(process), f"the output of {command}")
        return process

    def test_a_signal_ends_each_command(self):
        os.mkfifo(self.folder / "pipe")
        pipe, blocked = self.full_pipe(), []
        numbers = itertools.cycle([signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
        for words in *command_table.lines(), ["backup", "pipe"], ["export", "pipe"], ["-c", "ping; write late 1"]:
            for stderr in subprocess.DEVNULL, pipe:
                if stderr == pipe and ("--keep" in words or words[0] == "lock"):
                    continue  # the first backup holds the folder, and `lock` has a test of its own
                self.prepare()
                process = self.start(self.command(*words), stdout=pipe, stderr=stderr)
                if process.poll() is None:
                    blocked.append((words, next(numbers), process))
        self.assertGreater(len(blocked), 50)
        for _, number, process in blocked:
            process.send_signal(number)
        for words, number, process in blocked:
            self.assertEqual(process.wait(TIMEOUT), 128 + number, words)
        self.assertEqual(self.node.ask(type="read", key="late")["code"], 20)
        self.assertTrue(os.get_blocking(pipe))

    def test_a_signal_that_is_ignored_by_default_leaves_the_output_whole(self):
        self.node.ask(type="write", key="long", value="v" * 300_000)
        process = self.start(self.command("export"), stdout=subprocess.PIPE)
        for number in signal.SIGURG, signal.SIGWINCH, signal.SIGCHLD:
            process.send_signal(number)
        self.assertIn(b"v" * 300_000, process.communicate(timeout=TIMEOUT)[0])
        self.assertEqual(process.returncode, 0)

    def test_a_signal_that_was_read_ends_a_client_that_cannot_report_it(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            self.connect, pipe = f"127.0.0.1:{silent.getsockname()[1]}", self.full_pipe()
            process = self.spawn("get", "k", stdout=pipe, stderr=pipe)
            with silent.accept()[0]:
                process.terminate()
                self.assertEqual(process.wait(TIMEOUT), 143)

    def test_a_signal_ends_a_lock_that_cannot_report_its_wait_or_its_failure(self):
        self.client("write", "held", "theirs")
        for wait in [], ["--max-wait", "0"]:
            pipe = self.full_pipe()
            process = self.spawn("lock", "held", *wait, "--", "true", stdout=pipe, stderr=pipe)

            def has_blocked_thread(process=process):
                children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
                threads = [file for child in children for file in pathlib.Path(f"/proc/{child}/task").glob("*/wchan")]
                with contextlib.suppress(OSError):
                    return any("pipe_write" in file.read_text() for file in threads)

            wait_for(has_blocked_thread)
            process.terminate()
            self.assertIn(process.wait(TIMEOUT), (1, -signal.SIGTERM))

    def test_a_local_cluster_is_stopped_and_its_files_are_removed(self):
        script = self.folder / "node"
        script.write_text(f'#!/bin/sh\necho $$ "$2" >started\nexec {NODE} "$@"\n')
        script.chmod(0o755)
        process = self.start([CLIENT, "--node", script, "--nodes=1", "--timeout-ms=60000", "-c", "write k 1"],
                             stdout=self.full_pipe(), stderr=subprocess.DEVNULL)
        pid, data = (self.folder / "started").read_text().split()
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), 143)
        self.assertEqual([os.path.exists(path) for path in (f"/proc/{pid}", data)], [False, False])

    def test_ctrl_c_ends_the_command_and_not_the_prompt(self):
        self.client("write", "large", "--file", "-", given="x" * 500_000)
        os.mkfifo(self.folder / "pipe")
        with Terminal(self.command(), controlling=True, cwd=self.folder, env={"HOME": self.folder, "TERM": "dumb"}) as terminal:
            terminal.callback(terminal.process.kill)
            terminal.until(PROMPT)
            for line in "backup pipe", "export pipe":
                terminal.press(line + "\r")
                wait_for(lambda: is_blocked(terminal.process))
                terminal.press("\x03")
                terminal.until(r"(?s)Interrupted.*" + PROMPT)
            terminal.press("get large\r")
            wait_for(lambda: is_blocked(terminal.process))
            terminal.process.send_signal(signal.SIGINT)
            status = pathlib.Path(f"/proc/{terminal.process.pid}/status")
            wait_for(lambda: re.search(r"ShdPnd:\s0+\n", status.read_text()), "the client to read the signal")
            terminal.press("ping\r")
            terminal.until("PONG")


class SilentEndpoints(unittest.TestCase):
    def setUp(self):
        signal.signal(signal.SIGINT, signal.default_int_handler)
        self.folder = temporary_folder(self)
        (self.folder / "keys.jsonl").write_text('{"key": "k", "value": 1}\n')
        self.env = {**ChildClock(self.folder, slowdown=200).env, "HOME": self.folder, "TERM": "dumb"}

    def command(self, *words):
        self.silent = [self.enterContext(socket.create_server(("127.0.0.1", 0))) for _ in range(2)]
        endpoints = ",".join(f"127.0.0.1:{one.getsockname()[1]}" for one in self.silent)
        return [os.path.abspath(CLOCKED_CLIENT), "--connect", endpoints, "--trace", *words]

    def is_called(self):
        return select.select(self.silent, [], [], 0)[0]

    def test_one_ctrl_c_ends_a_single_command(self):
        for words in command_table.lines():
            with self.subTest(words=words), Terminal(self.command(*words), controlling=True, cwd=self.folder, env=self.env) as terminal:
                wait_for(lambda terminal=terminal: self.is_called() or terminal.process.poll() is not None)
                if self.is_called():
                    terminal.press("\x03")
                    self.assertEqual(terminal.process.wait(TIMEOUT), -signal.SIGINT)

    def test_one_ctrl_c_returns_to_the_prompt(self):
        with Terminal(self.command(), controlling=True, cwd=self.folder, env=self.env) as terminal:
            wait_for(self.is_called)
            terminal.press("\x03")  # the client asks for the nodes' names
            terminal.until(PROMPT)
            for words in command_table.lines():
                if words == ["exit"]:
                    continue
                terminal.press(" ".join(words) + "\r")
                if not re.search(PROMPT, terminal.until(rf"(?s)\n.*(to   127|{PROMPT})")):
                    terminal.press("\x03")
                    terminal.until(PROMPT)


class Options(Case):
    def outcome(self, *words):
        self.prepare()
        done = self.finish(*words)
        shown = "" if words.count("-") else re.sub(r"[0-9a-f]*\d[0-9a-f]*| +", "", done.stdout)
        return done.returncode, shown, "to   " in done.stderr

    def test_a_shared_option_works_behind_the_arguments_and_is_never_misread_among_them(self):
        for words, option in itertools.product(command_table.lines(), ["--json", "--raw", "--trace", "--fail-on-missing"]):
            expected = self.outcome(option, *words)
            end = words.index("--") if "--" in words else len(words)
            for at in range(1, end + 1):
                with self.subTest(words=words, option=option, at=at):
                    outcome = self.outcome(*words[:at], option, *words[at:])
                    is_last_argument = at == end or words[at].startswith("--")
                    if is_last_argument or outcome[0] != 2:
                        self.assertEqual(outcome, expected)

    def test_key_stays_the_flag_of_tls_where_watch_has_no_use_for_it(self):
        for words in ["k", "--key", "file"], ["--key", "k", "--key", "file"], ["--cert", "file", "--key", "file"]:
            self.assertIn("needs --ca", self.finish("watch", *words).stderr)

    def test_a_key_may_look_like_an_option(self):
        lines = [words for words in command_table.lines() if "k" in words[1:3] and words[0] != "watch"]
        for key in "--key1", "--json", "--session-file=planted", "--ttl=1h", "--", "-x", "---\nname: a", "-----BEGIN X-----":
            for words in lines:
                with self.subTest(key=key, words=words):
                    self.node.ask(type="write", key=key, value=1)
                    done = self.finish("--trace", *(key if word == "k" else word for word in words))
                    if words[0] in ("cas", "mget", "delete-prefix") and re.match("--([a-z]|$)", key):
                        self.assertEqual(done.returncode, 2)
                    else:
                        self.assertEqual(done.returncode, 0, done.stderr)
                        self.assertIn(json.dumps(key), done.stderr)
        self.assertFalse((self.folder / "planted").exists())

    def test_cas_takes_values_with_dashes_but_no_mistyped_option(self):
        for old, new in itertools.pairwise(["1", "-----BEGIN X-----\nx", "---\nname: a", "-- comment", "-1"]):
            self.client("cas", "k", old, new)
        self.client("cas", "k", "-1", "--craete", status=2)
        self.assertEqual(self.client("get", "k"), "-1\n")


if __name__ == "__main__":
    unittest.main()
