"""Runs the loops that the manual prints through a start without a cluster, a lost majority and a restart."""

import concurrent.futures
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

import tidemark
from languages import runnable
from link import Link
from loopback import TIMEOUT, Node, Stack, members, start_cluster, wait_for
from rig.pages import examples

CLIENT = os.path.abspath(os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli"))
# What the examples use without defining it.
PYTHON = """
import contextlib, logging, time, uuid, tidemark
db, day = tidemark.Client(timeout=2), "monday"
def lead(held):
    print("leads")
    while True:
        held.check()
        db.increment("steps")
        time.sleep(0.5)
def make_report():
    print("made the report")
"""
JAVASCRIPT = """
import { Client } from "tidemark";
const [db, day] = [new Client(undefined, { timeoutMs: 2000 }), "monday"];
async function lead(signal) {
  console.log("leads");
  while (true) await setTimeout(500, await db.increment("steps", 1), { signal });
}
const makeReport = () => console.log("made the report");
"""
SHELL = f'tidemark() {{ "{CLIENT}" "$@" || {{ echo "status $?"; false; }}; }}\n'
PROGRAMS = runnable({"python": [sys.executable, "-uc", PYTHON], "sh": ["sh", "-c", SHELL], "c++": None,
                     "javascript": ["node", "--input-type=module", "-e", JAVASCRIPT]})
WATCHES = {"python": ("python.md", "Watching for changes"), "javascript": ("javascript.md", "Watching"),
           "c++": ("cpp.md", "Lists and changes")}
ELECTION, JOB = ("locks.md", "Electing a leader"), ("locks.md", "Running a job once")


def command_of(language, page, heading, nodes):
    if language == "c++":
        loop = "lead" if (page, heading) == ELECTION else "watch"
        return [os.path.abspath("clients/manual_loops"), loop, *(node.client for node in nodes)]
    example = examples(f"docs/{page}", "js" if language == "javascript" else language, heading)[0]
    *program, given = PROGRAMS[language]
    return [*program, (given + example).replace('from "tidemark"', f'from "{os.path.abspath("clients/js/index.js")}"')]


class Worker:
    def __init__(self, stack, language, example, nodes, url=None):
        folder = pathlib.Path(tempfile.mkdtemp(dir=stack.dir))
        for name, text in {"lead": "echo leads; exec sleep 1000", "make-report": "echo made the report"}.items():
            subprocess.run(["install", "/dev/stdin", folder / name], input=f"#!/bin/sh\n{text}\n".encode(), check=True)
        variables = {"TIDEMARK_URL": url or ",".join(node.http for node in nodes),
                     "TIDEMARK_CONNECT": ",".join(node.client for node in nodes)}
        self._output, self._position = folder / "output", 0
        with self._output.open("w") as output:
            self.process = stack.enter_context(subprocess.Popen(
                command_of(language, *example, nodes), cwd=folder, env=os.environ | variables, stdout=output,
                stderr=output, start_new_session=True))
        stack.callback(lambda: self.process.poll() is None and os.killpg(self.process.pid, signal.SIGKILL))

    def says(self, pattern):
        """Waits for the next output that matches."""
        def find():
            assert self.process.poll() is None, f"the loop has ended: {self._output.read_text()}"
            return re.compile(pattern).search(self._output.read_text(), self._position)

        self._position = wait_for(find, pattern).end()

    def result(self):
        return self.process.wait(TIMEOUT), self._output.read_text()


class ManualLoops(unittest.TestCase):
    def for_each(self, languages, scenario):
        def play(language):
            with Stack() as stack:
                scenario(stack, language)

        with concurrent.futures.ThreadPoolExecutor(len(languages)) as pool:
            runs = {language: pool.submit(play, language) for language in languages if language in PROGRAMS}
        for language, run in runs.items():
            with self.subTest(language):
                run.result()

    def test_the_election_and_the_watch_go_on_after_each_outage(self):
        def scenario(stack, language):
            nodes = [Node(stack, "n1"), Node(stack, "n2")]
            db = stack.enter_context(tidemark.Client([node.http for node in nodes], timeout=TIMEOUT))
            watchers = [Worker(stack, language, WATCHES[language], nodes)] if language in WATCHES else []
            leader, prefix = Worker(stack, language, ELECTION, nodes), "flags/" if language == "c++" else "jobs/"
            outage = r"(?m)^(?!.*(lost|aborted)).*(not leading|status 3)"

            def start(some, *flags):
                for node in some:
                    node.start("--cluster", members(nodes), "--data-dir", stack.dir / node.name, *flags,
                               "--change-history-bytes", 1 << 16, "--election-timeout-ms", 1000, 2000)

            def all_work(name):
                db.put(prefix + name, 1)
                for watcher in watchers:
                    watcher.process.send_signal(signal.SIGCONT)
                    watcher.says(prefix + name)
                leader.says("leads\n")

            leader.says(outage)
            for watcher in watchers if language != "c++" else []:  # C++ waits in silence
                watcher.says("scanning again")
            start(nodes, "--bootstrap")
            all_work("started")

            nodes[1].kill()
            leader.says(outage)
            start(nodes[1:])
            db.delete("locks/leader")  # instead of waiting for its expiry
            all_work("majority")

            for watcher in watchers:
                watcher.process.send_signal(signal.SIGSTOP)
            for node in nodes:
                node.kill()
            start(nodes)
            db.delete("locks/leader")
            for _ in range(10):  # so that the nodes no longer have the watch's next change
                db.put("filler", "x" * 50_000)
            all_work("restarted")

        self.for_each(PROGRAMS, scenario)

    def test_a_job_runs_once_although_the_winner_gets_no_answer(self):
        def scenario(stack, language):
            [node] = start_cluster(stack, 1, "--in-memory")
            link = Link(stack, node.http_port)
            link.go_down()
            first = Worker(stack, language, JOB, [node], link.endpoint)
            first.says("trying again")
            link.on_next_request(rb"^PUT", link.go_down)
            link.is_down = False
            first.says("may have taken effect")
            wait_for(lambda: node.ask(type="read", key="reports/monday")["type"] == "read_ok", "the first write")
            second = Worker(stack, language, JOB, [node]).result()
            link.is_down = False
            self.assertEqual([(status, said.count("made the report")) for status, said in (first.result(), second)],
                             [(0, 1), (0, 0)])

        self.for_each(("python", "javascript"), scenario)

    def test_the_commands_run_a_job_once_and_list_the_largest_prefixes(self):
        stack = self.enterContext(Stack())
        nodes = start_cluster(stack, 1, "--in-memory")
        db = stack.enter_context(tidemark.Client(nodes[0].http, timeout=TIMEOUT))
        db.txn([("w", "a/1", "x"), ("w", "a/2", "y"), ("w", "b c/1", "z" * 100)])
        self.assertEqual(Worker(stack, "sh", ("watching.md", "Finding what fills a store"), nodes).result(),
                         (0, "109 1 b c\n16 2 a\n"))
        runs = sum("made the report" in Worker(stack, "sh", JOB, nodes).result()[1] for _ in range(3))
        self.assertEqual(runs, db.count("reports/"))  # midnight may have passed
        self.assertIn(runs, (1, 2))


if __name__ == "__main__":
    unittest.main()
