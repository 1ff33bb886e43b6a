"""Checks that all clients keep a watch alike (docs/watching.md), by running each scenario against each client.

Each client is a process that behaves like `tidemark watch`: it prints a line for each change, and reports a failure on
stderr and in its exit status. A scenario is named for its situation. `Run.sees` takes the changes that must come next,
without a gap or a repeat, and `Run.ends` takes the failure with which the watch must end.

Both of a client's endpoints lead to a node that has all changes, unless a scenario links one to `forgetful`. That node
no longer has the changes after the watch's position.
"""

import concurrent.futures
import os
import pathlib
import select
import subprocess
import sys
import threading
import unittest

import tidemark
from languages import runnable
from link import Link
from loopback import TIMEOUT, Node, Stack, members, wait_for
from rig.child_clock import CLOCKED_CLIENT, ChildClock

HERE = pathlib.Path(__file__).absolute().parent
CLIENT = os.environ.get("CLIENT_PROGRAM", CLOCKED_CLIENT)
LIBRARIES = runnable({"threads": [sys.executable, HERE / "watch_user.py", "threads"],
                      "asyncio": [sys.executable, HERE / "watch_user.py", "asyncio"],
                      "javascript": ["node", HERE / "watch_user.js"], "c++": ["client/testing/watch_user"]})
ALL = [*LIBRARIES, "command"]
REFUSED, OUTAGE = 1, 3
POLL = rb'max_wait_ms(=|": )[1-9]'
POLL_SECONDS = 5  # a call may take this much longer than its timeout
SCENARIOS = {}


def scenario(name):
    return lambda function: SCENARIOS.setdefault(name, function)


class Run(unittest.TestCase):
    """One scenario with one kind of client. The first link leads to the first endpoint."""

    def __init__(self, stack, nodes, since, kind, name):
        super().__init__()
        self.stack, self.since, self.kind, self.prefix = stack, since, kind, f"{kind}/{name}/"
        self.node, self.forgetful = nodes
        self.db = stack.enter_context(tidemark.Client(self.node.http, timeout=TIMEOUT))
        self.links = [self.link_to(self.node), self.link_to(self.node)]
        self.errors = stack.dir / "errors"
        self.clock = ChildClock(stack.dir)

    def link_to(self, node):
        return Link(self.stack, node.client_port if self.kind in ("command", "c++") else node.http_port)

    def start(self, timeout_ms=20_000):
        endpoints = [link.endpoint for link in self.links]
        if self.kind == "command":
            words = [CLIENT, "--connect", ",".join(endpoints), f"--timeout-ms={timeout_ms}", "watch", self.prefix,
                     *(["--since", self.since] if self.since else [])]
        else:
            words = [*LIBRARIES[self.kind], self.prefix, self.since, str(timeout_ms), *endpoints]
        with self.errors.open("w") as errors:
            self.user = subprocess.Popen(words, bufsize=0, stdout=subprocess.PIPE, stderr=errors, env=self.clock.env)
        self.stack.enter_context(self.user)
        self.stack.callback(self.user.kill)

    def start_watching(self, **options):
        self.start(**options)
        self.sees(self.write("first"))

    def write(self, name):
        return self.db.put(self.prefix + name, 1).key

    def sees(self, *keys):
        for key in keys:
            self.assertTrue(select.select([self.user.stdout], [], [], TIMEOUT)[0], f"{key} was not reported")
            self.assertIn(key, self.user.stdout.readline().decode(), self.errors.read_text())

    def ends(self, status, reason=""):
        self.assertEqual((self.user.wait(TIMEOUT), self.user.stdout.read()), (status, b""))
        self.assertRegex(self.errors.read_text(), reason or "^")

    def await_tries_at_second_link(self):
        wait_for(lambda: self.links[0].count(rb"since"), "the first request")
        tries = len(self.links[1].seen)
        wait_for(lambda: len(self.links[1].seen) > tries + 2 or self.user.poll() is not None, "further tries")

    def busiest_link(self):
        wait_for(lambda: any(link.count(POLL) for link in self.links), "a long poll")
        return max(self.links, key=lambda link: link.count(POLL))


@scenario("The watch's node fails")
def failure(run):
    run.start_watching()
    run.busiest_link().go_down()
    run.sees(run.write("second"), run.write("third"))


@scenario("The watch's node hangs")
def hang(run):
    run.start_watching(timeout_ms=10_000)
    run.stack.callback((ended := threading.Event()).set)
    run.busiest_link().on_request = lambda _: ended.wait()
    for name in "second", "third":
        run.sees(run.write(name))


@scenario("An outage outlasts the client's timeout")
def outage(run):
    run.start_watching(timeout_ms=TIMEOUT * 1000)
    run.busiest_link()
    for link in run.links:
        link.go_down()
    missed = run.write("second")
    for link in run.links:
        link.seen.clear()
    wait_for(lambda: all(len(link.seen) > 2 for link in run.links), "retries")
    said = run.errors.read_text()
    run.clock.skip(TIMEOUT + POLL_SECONDS)  # only once, so that a client with a longer timeout never warns
    wait_for(lambda: run.errors.read_text() != said or run.user.poll(), "the warning")
    run.links[1].is_down = False
    run.sees(missed, run.write("third"))


@scenario("No node answers the first request")
def no_node(run):
    run.since = ""
    for link in run.links:
        link.go_down()
    run.start(timeout_ms=500)
    run.ends(OUTAGE)


@scenario("One node no longer has the changes")
def one_compacted(run):
    run.links[0] = run.link_to(run.forgetful)
    run.start_watching()
    run.sees(run.write("second"))


@scenario("The node that has the changes returns later")
def late_return(run):
    run.links[0] = run.link_to(run.forgetful)
    run.links[1].go_down()
    missed = run.write("first")
    run.start(timeout_ms=TIMEOUT * 1000)
    run.await_tries_at_second_link()
    run.links[1].is_down = False
    run.sees(missed, run.write("second"))


@scenario("No node that answers has the changes")
def all_compacted(run):
    run.links[0] = run.link_to(run.forgetful)
    run.links[1].go_down()
    run.start(timeout_ms=TIMEOUT * 1000)
    run.await_tries_at_second_link()
    run.clock.skip(TIMEOUT)
    run.ends(REFUSED, "compacted")


@scenario("Every node says that it no longer has the changes")
def none_to_wait_for(run):
    run.links = [run.link_to(run.forgetful) for _ in run.links]
    run.start(timeout_ms=10 * TIMEOUT * 1000)
    run.ends(REFUSED, "compacted")


@scenario("The position is from another cluster")
def foreign(run):
    run.since = "aaaaaaaa:1:1:11111111"
    run.start()
    run.ends(REFUSED, "token_other_cluster|no position in the history of this cluster")


def start_nodes(stack):
    """Returns two nodes, and a position after which only the first has all changes."""
    nodes = [Node(stack, "n1"), Node(stack, "n2")]
    for node, history in zip(nodes, (1 << 24, 1 << 16)):
        node.start("--cluster", members(nodes), "--bootstrap", "--in-memory", "--learners", "n2",
                   "--change-history-bytes", history)
    with tidemark.Client(nodes[1].http, timeout=TIMEOUT) as db:
        since = db.changes().since
        for _ in range(10):
            db.put("filler", "x" * 50_000)
    wait_for(lambda: nodes[1].ask(type="changes", since=since).get("reason") == "compacted", "the compaction")
    return nodes, since


class Watches(unittest.TestCase):
    def test_each_client_passes_each_scenario(self):
        nodes, since = start_nodes(self.enterContext(Stack()))

        def play(name, kind):
            with Stack() as stack:
                SCENARIOS[name](Run(stack, nodes, since, kind, name))

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            runs = {(name, kind): pool.submit(play, name, kind) for name in SCENARIOS for kind in ALL}
        for case, result in runs.items():
            with self.subTest(case):
                result.result()


if __name__ == "__main__":
    unittest.main()
