"""Types the openings of README and the tutorial at the prompt of a plain tools/run, and compares what the client shows.

Bazel and tools/setup have stand-ins. The programs have their default timeouts, and IdleClock keeps a busy machine from
causing an election, or from turning a wait into a redirect.
"""

import contextlib
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from idle_clock import IdleClock
from rig.programs import write_program
from rig.terminal import Terminal, read_until

PROMPT = r"n\d @\d+> "


def without_times(text):
    return re.sub(r"\b\d+ ms\b", "… ms", text)


def session_in(page, end):
    text = Path(page).read_text(encoding="utf-8")
    return "".join(re.findall(rf"^({PROMPT}.*?)^```", text[:text.index(end)], re.MULTILINE | re.DOTALL))


def readme():
    return session_in("README.md", "## The three programs").removesuffix("n2 @5> exit\n")


def tutorial():
    return session_in("docs/tutorial.md", "## The JSON behind")


def programs_started_by(parent):
    programs = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if b"\nPPid:\t%d\n" % parent.pid in (process / "status").read_bytes():
                programs.append((process / "exe").readlink())
    return programs


class FirstSessionTest(unittest.TestCase):
    def start_client(self):
        top = Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
        shutil.copytree("tools", top / "tools")
        for name, text in {"tools/setup": "", "tools/bazel": f"[ $1 != info ] || echo '{Path.cwd()}'"}.items():
            write_program(top / name, f"#!/bin/sh\n{text}\n")
        self.clock = IdleClock(top, step_ms=1)
        env = {"PATH": os.environ["PATH"], "HOME": top, "TMPDIR": top, "TERM": "dumb", **self.clock.env}
        self.terminal = self.enterContext(Terminal(["tools/run"], cwd=top, env=env))
        self.client = self.terminal.process
        self.addCleanup(self.clock.run_until, lambda: self.client.poll() is not None)
        self.addCleanup(self.client.terminate)

    def until_prompt(self):
        return read_until(self.terminal.descriptor, rf"\n\r*{PROMPT}\Z", self.clock.run_until_readable).replace("\r", "")

    def type(self, command):
        self.terminal.press(f"{command}\n")
        return self.until_prompt()

    def type_session(self, session):
        self.start_client()
        greeting, _, shown = self.until_prompt().rpartition("\n")
        self.assertNotIn("has not answered", greeting)
        shown += "".join(map(self.type, re.findall(rf"^{PROMPT}(.*)", session, re.MULTILINE)))
        self.maxDiff = None
        self.assertEqual(without_times(shown[: shown.rindex("\n") + 1]), without_times(session))

    def test_the_client_shows_what_the_tutorial_does(self):
        self.type_session(tutorial())

    def test_the_client_shows_what_readme_does(self):
        self.type_session(readme())

    def test_the_nodes_without_serve_keep_readmes_write_across_a_restart(self):
        reduced = [Path("node/without_serve/node").resolve()] * 3
        self.type_session(readme())
        self.assertEqual(programs_started_by(self.client), reduced)
        for command in "kill", "restart":
            for node in "n1", "n2", "n3":
                self.assertIn(f"{command}ed {node}", self.type(f"{command} {node}"))
        self.assertIn('\n"new" ', self.type("read x"))
        self.assertIn("\nok at index", self.type("write x newer"))
        self.assertEqual(programs_started_by(self.client), reduced)

    def test_the_first_write_needs_no_wait_although_a_follower_is_killed(self):
        self.type_session("n1 @0> kill n3\nkilled n3\nn1 @0> write x 1\nok at index 4 (n1, 9 ms)\n")

    def test_the_tutorial_has_a_write_a_wait_a_redirect_and_a_stale_read(self):
        self.assertRegex(
            tutorial(), r"(?s)ok at index.*waited \d+ ms until it had.*was behind and forwarded.*--last-write-index 0\n.old"
        )


if __name__ == "__main__":
    unittest.main()
