"""Runs some routing scenarios with real clients and real nodes.

Each client is a program with the same interface as `tidemark --json`. A scenario checks only the eventual result,
because a busy machine can delay any probe. router_test.py tests the exact rules.
"""

import concurrent.futures
import contextlib
import json
import os
import sys
import threading
import time
import unittest

from languages import runnable
from link import Link
from loopback import TIMEOUT, Node, Relay, Stack, start_cluster, wait_for
from router_world import HERE, start_line_program

CLIENT = os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli")
LIBRARIES = runnable({"threads": [sys.executable, HERE / "routing_user.py", "threads"],
                      "asyncio": [sys.executable, HERE / "routing_user.py", "asyncio"],
                      "javascript": ["node", HERE / "routing_user.js"]})
CLIENTS = [*LIBRARIES, "command"]
RUNS = {}


def scenario(name):
    return lambda function: RUNS.setdefault(name, function)


class Run(unittest.TestCase):
    """One scenario with one kind of client."""

    def __init__(self, stack, node, kind, key):
        super().__init__()
        self.stack, self.node, self.kind, self.key = stack, node, kind, key

    def link(self, delay=0, node=None):
        node = node or self.node
        link = Link(self.stack, node.client_port if self.kind == "command" else node.http_port)
        link.delay, link.on_request = delay, lambda _: time.sleep(link.delay)
        return link

    def gate(self):
        event = threading.Event()
        self.stack.callback(event.set)
        return event

    def start(self, route, *links, timeout=TIMEOUT):
        endpoints = ",".join(link.endpoint for link in links)
        variables = {name: value for name, value in os.environ.items() if not name.startswith("TIDEMARK_")}
        variables["TIDEMARK_ROUTE"] = route
        if self.kind == "command":
            words = [CLIENT, "--json", "--connect", endpoints, f"--timeout-ms={timeout * 1000}"]
        else:
            words, variables["TIDEMARK_URL"] = [*LIBRARIES[self.kind], str(timeout * 1000)], endpoints
        self._ask = start_line_program(self.stack, words, env=variables)
        self.do(f"write {self.key} 1")

    def do(self, line):
        answer = json.loads(self._ask(line))
        self.assertRegex(answer["type"], "ok$", answer)

    def reads_reach(self, link):
        """Reads until this link has carried one more read."""
        before = link.count(self.key.encode())
        wait_for(lambda: self.do(f"get {self.key}") or link.count(self.key.encode()) > before, "a read at the endpoint")


@scenario("The home gets slow or lags, and recovers")
def run_slow_home(run):
    far, near = run.link(0.2), run.link()
    run.start("nearest", far, near)
    run.reads_reach(near)
    near.delay = 0.6
    run.reads_reach(far)
    near.delay = 0
    run.reads_reach(near)


@scenario("A call fails at the home")
def run_failure(run):
    first, second = run.link(), run.link()
    first.is_down = True
    run.start("ordered", first, second)
    first.is_down = False
    run.reads_reach(first)


@scenario("The home forwards most token reads")
def run_forwarding(run):
    upstream = run.stack.enter_context(contextlib.closing(Relay(run.node.client_port)))
    upstream.delay = 0.15
    replica = Node(run.stack, f"r-{run.kind}")
    replica.start_replica([f"127.0.0.1:{upstream.port}"], "--prefix", "other/")
    near, far = run.link(node=replica), run.link(0.1)
    run.start("nearest", near, far)
    run.reads_reach(near)
    run.reads_reach(far)


@scenario("An endpoint is silent from the start")
def run_silent(run):
    silent, working, never = run.link(), run.link(), run.gate()
    silent.on_request = lambda _: never.wait()
    run.start("nearest", silent, working, timeout=60)
    # On a busy machine, the first call may have ended its wait before any probe was answered.
    before = silent.count(run.key.encode())
    wait_for(lambda: run.do(f"get {run.key}") or len(silent.seen) > before + 2, "further probes")
    run.assertEqual(silent.count(run.key.encode()), before)


@scenario("A try is slow")
def run_slow_try(run):
    first, second, is_overdue, never = run.link(), run.link(), run.gate(), run.gate()
    run.start("ordered", first, second, timeout=20)
    # Only the write's first try gets through, and only once the other endpoint was asked.
    first.on_request = lambda _: (is_overdue if first.count(b"slow-write") == 1 else never).wait()
    second.on_request = lambda _: (is_overdue.set(), never.wait())
    run.do("write slow-write 1")
    first.on_request = lambda _: None
    run.do(f"get {run.key}")
    run.assertEqual(second.count(run.key.encode()), 0)


class Routing(unittest.TestCase):
    def test_each_client_passes_each_run(self):
        node, = start_cluster(self.enterContext(Stack()), 1, "--in-memory")

        def play(name, kind):
            with Stack() as stack:
                RUNS[name](Run(stack, node, kind, f"key-{kind}-{RUNS[name].__name__}"))

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            runs = {(name, kind): pool.submit(play, name, kind) for name in RUNS for kind in CLIENTS}
        for case, result in runs.items():
            with self.subTest(case):
                result.result()


if __name__ == "__main__":
    unittest.main()
