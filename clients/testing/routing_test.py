"""Runs each scenario of the table in docs/internals/clients.md against each client.

A scenario's `rule` talks to a program around the router alone, on a virtual clock. That program reads lines of the form
`NOW_MS VERB ARGUMENTS`, and answers each with `HOME REASON`, followed by the endpoints for `due` and `order`:

    new ordered|nearest COUNT    random PERCENT    due    order    settle    wrote    lazy AT
    probed AT ready|unready|silent MS    failed AT    rescued AT    read AT MS WAITED_MS own|forwarded

A scenario's `run` has a whole client, which behaves like `tidemark --json`, and real nodes. It checks only what happens
in the end, because a busy machine can delay any probe.
"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
import unittest

from link import Link
from loopback import TIMEOUT, Node, Relay, Stack, start_cluster, wait_for

HERE = pathlib.Path(__file__).absolute().parent
ROUTERS = {"python": [sys.executable, HERE / "router_user.py"], "javascript": ["node", HERE / "router_user.js"],
           "c++": ["client/testing/router_user"]}
CLIENT = os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli")
LIBRARIES = {"threads": [sys.executable, HERE / "routing_user.py", "threads"],
             "asyncio": [sys.executable, HERE / "routing_user.py", "asyncio"],
             "javascript": ["node", HERE / "routing_user.js"]}
CLIENTS = [*LIBRARIES, "command"]
SILENT = "silent", 0
ROUND_MS = 2010  # a little more than the time between probes
NAMES, RULES, RUNS = {}, {}, {}


def scenario(name, kind):
    NAMES[name] = None
    return lambda function: kind.setdefault(name, function)


def started(stack, words, **options):
    """Returns a function that sends a line to the program, and returns its answer."""
    child = stack.enter_context(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                                 **options))
    stack.callback(child.kill)

    def ask(line):
        print(line, file=child.stdin, flush=True)
        return child.stdout.readline()

    return ask


class World(unittest.TestCase):
    """`answers` has each endpoint's answer to a probe: its time if it is ready, and otherwise a pair."""

    def __init__(self, ask):
        super().__init__()
        self._ask, self.now = ask, 0

    def __call__(self, *words):
        home, self.reason, *listed = self._ask(" ".join(map(str, (self.now, *words)))).split()
        self.home = int(home)
        return list(map(int, listed))

    def begin(self, route, *answers, random=0):
        self.answers = list(answers)
        self("new", route, len(answers))
        self("random", random)
        self.probes()
        self("settle")

    def probes(self, rounds=1):
        """Returns the endpoints of the last round."""
        for _ in range(rounds):
            self.now += ROUND_MS
            for at in (due := self("due")):
                answer = self.answers[at]
                self("probed", at, *(answer if isinstance(answer, tuple) else ("ready", answer)))
        return due

    def reads(self, count, ms, by="own", waited=0, every=101):
        at = self.home
        for _ in range(count):
            self.now += every
            self("read", at, ms, waited, by)

    def is_at(self, home, reason):
        self.assertEqual((self.home, self.reason), (home, reason))

    def rounds_until(self, home):
        return next(rounds for rounds in range(1, 100) if self.probes() is not None and self.home == home)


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
        self._ask = started(self.stack, words, env=variables)
        self.do(f"write {self.key} 1")

    def do(self, line):
        answer = json.loads(self._ask(line))
        self.assertRegex(answer["type"], "ok$", answer)

    def reads_reach(self, link):
        """Reads until this link has carried one more read."""
        before = link.count(self.key.encode())
        wait_for(lambda: self.do(f"get {self.key}") or link.count(self.key.encode()) > before, "a read at the endpoint")


@scenario("There is one endpoint", RULES)
def one_endpoint(world):
    world.begin("nearest", 5)
    world("failed", 0)
    world.assertEqual(world.probes(3), [])
    world.is_at(0, "first")


@scenario("The first endpoint is far away", RULES)
def far_first(world):
    world.begin("ordered", 200, 1)
    world.assertEqual(world.probes(40), [])
    world.is_at(0, "first")
    world.begin("nearest", 200, 80, 1)
    world.is_at(2, "nearest")
    world.assertEqual((world("due"), world("order"), world.probes()), ([], [2, 1, 0], [0, 1, 2]))


@scenario("Several endpoints are about equally near", RULES)
def equally_near(world):
    for random, home in (0, 1), (49, 1), (51, 3), (99, 3):
        world.begin("nearest", 17, 15, ("unready", 1), 1, SILENT, random=random)
        world.probes(20)
        world.is_at(home, "nearest")


@scenario("A minute has passed", RULES)
def new_draw(world):
    for random, rounds in (0, 23), (40, 29):
        world.begin("nearest", 1, 1, 80, random=random)
        world("random", 99)
        world.assertEqual(world.rounds_until(1), rounds)
        world.is_at(1, "spread")


@scenario("The client has just written", RULES)
def draw_after_write(world):
    def probes_after_writes(rounds):
        for _ in range(rounds):
            world.now += ROUND_MS - 900
            world("wrote")
            world.now -= ROUND_MS - 900
            world.probes()

    for rounds, step in (30, world.probes), (52, lambda: probes_after_writes(1)):
        world.begin("nearest", 1, 1)
        world("random", 99)
        probes_after_writes(rounds)
        world.is_at(0, "nearest")
        step()
        world.is_at(1, "spread")


@scenario("One probe is slow or fails", RULES)
def one_bad_probe(world):
    world.begin("nearest", 1, 30)
    for answer in 500, 1, SILENT, 1, ("unready", 1), 1:
        world.answers[0] = answer
        world.probes()
        world.is_at(0, "nearest")


@scenario("The home gets slow or lags, and recovers", RULES)
def slow_home(world):
    for answer, reason in (96, "faster"), (("unready", 1), "unready"), (SILENT, "unready"):
        world.begin("nearest", 1, 80, 200)
        world.answers[0] = 94
        world.probes(3)
        world.is_at(0, "nearest")
        world.answers[0] = 1
        world.probes()
        world.answers[0] = answer
        world.assertEqual((world.rounds_until(1), world.reason), (2, reason))
        world.answers[0] = 1
        world.assertEqual((world.rounds_until(0), world.reason), (2, "faster"))


@scenario("The home gets slow or lags, and recovers", RUNS)
def run_slow_home(run):
    far, near = run.link(0.2), run.link()
    run.start("nearest", far, near)
    run.reads_reach(near)
    near.delay = 0.6
    run.reads_reach(far)
    near.delay = 0
    run.reads_reach(near)


@scenario("A call fails at the home", RULES)
def failure(world):
    world.begin("nearest", 200, 1, 80)
    world("failed", 0)
    world.is_at(1, "nearest")
    world("failed", 1)
    world.is_at(2, "failed")
    world.assertEqual((world("order"), world.rounds_until(1)), ([2, 1, 0], 2))

    world.begin("ordered", SILENT, ("unready", 1), 80, 1)
    world("failed", 0)
    world("failed", 1)
    world.assertEqual((world("due"), world("order"), world.probes(3)), ([], [2, 3, 0, 1], [0, 1]))
    world.is_at(2, "failed")
    world.answers[0] = 300
    world.assertEqual((world.rounds_until(0), world.reason, world.probes()), (1, "returned", []))
    world("failed", 0)
    world.is_at(1, "failed")


@scenario("A call fails at the home", RUNS)
def run_failure(run):
    first, second = run.link(), run.link()
    first.is_down = True
    run.start("ordered", first, second)
    first.is_down = False
    run.reads_reach(first)


@scenario("An endpoint is ready, but its calls keep failing", RULES)
def back_off(world):
    for route, least in ("ordered", 1), ("nearest", 2):
        world.begin(route, 1, 80)
        away = []
        for quiet_rounds in 0, 0, 0, 0, 0, 0, 31:
            if quiet_rounds:
                world.probes(quiet_rounds)
            world("failed", 0)
            world("failed", 0)  # another call that was under way
            away.append(world.rounds_until(0))
        world.assertEqual(away, [least, 2, 4, 8, 16, 16, least])


@scenario("No endpoint is ready", RULES)
def outage(world):
    world.begin("nearest", SILENT, ("unready", 80), ("unready", 1))
    world.probes(40)
    world("failed", 2)
    world.is_at(2, "nearest")
    world.assertEqual(world("order"), [2, 1, 0])
    world("rescued", 1)
    world.is_at(1, "failed")
    world.answers[1] = 80
    world.probes()
    world("rescued", 0)
    world.is_at(1, "failed")


@scenario("The home forwards most token reads", RULES)
def forwarding(world):
    world.begin("nearest", 1, 80)
    world.reads(9, 1)
    world.reads(11, 82, "forwarded")
    world.reads(200, 82, "forwarded", every=1)  # two of these count
    world.reads(8, 1)
    world.reads(9, 82, "forwarded")
    world.is_at(0, "nearest")
    world.reads(3, 82, "forwarded")
    world.is_at(1, "forwards")
    world.assertEqual(world.rounds_until(0), 5)


@scenario("The home forwards most token reads", RUNS)
def run_forwarding(run):
    upstream = run.stack.enter_context(contextlib.closing(Relay(run.node.client_port)))
    upstream.delay = 0.15
    replica = Node(run.stack, f"r-{run.kind}")
    replica.start_replica([f"127.0.0.1:{upstream.port}"], "--prefix", "other/")
    near, far = run.link(node=replica), run.link(0.1)
    run.start("nearest", near, far)
    run.reads_reach(near)
    run.reads_reach(far)


@scenario("A near load balancer looks like a node that forwards", RULES)
def balancer(world):
    world.begin("nearest", 1, 80)
    world.reads(60, 2, "forwarded")
    world.is_at(0, "nearest")


@scenario("Reads at a farther endpoint congest the link", RULES)
def congestion(world):
    world.begin("nearest", ("unready", 1), 80, SILENT)
    world.reads(20, 170)
    world.reads(20, 900, waited=800)
    world.is_at(1, "nearest")
    stays = []
    for _ in range(6):
        world.reads(20, 180)
        world.is_at(0, "congested")
        stays.append(world.rounds_until(1))
    world.assertEqual(stays, [1, 2, 4, 8, 16, 16])
    world.answers[0] = SILENT
    world.probes()
    world.reads(20, 900)
    world.is_at(1, "unready")


@scenario("The home is a lazy replica", RULES)
def lazy(world):
    world.begin("nearest", 1, 1)
    world("lazy", 0)
    world("random", 99)
    world.answers[0] = 500
    world.reads(20, 82, "forwarded")
    world.probes(40)
    world.is_at(0, "nearest")
    world("failed", 0)
    world.is_at(1, "failed")


@scenario("An endpoint is silent from the start", RUNS)
def run_silent(run):
    silent, working, never = run.link(), run.link(), run.gate()
    silent.on_request = lambda _: never.wait()
    run.start("nearest", silent, working, timeout=60)
    # On a busy machine, the first call may have ended its wait before any probe was answered.
    before = silent.count(run.key.encode())
    wait_for(lambda: run.do(f"get {run.key}") or len(silent.seen) > before + 2, "further probes")
    run.assertEqual(silent.count(run.key.encode()), before)


@scenario("A try is slow", RUNS)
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
    def test_the_manual_has_the_same_scenarios(self):
        table = (HERE.parents[1] / "docs/internals/clients.md").read_text().split("| scenario |")[1].split("\n\n")[0]
        self.assertEqual([row.split("|")[1].strip() for row in table.splitlines()[2:]], list(NAMES))

    def test_each_router_keeps_each_rule(self):
        for kind, words in ROUTERS.items():
            ask = started(self.enterContext(contextlib.ExitStack()), words)
            for name, rule in RULES.items():
                if kind == "c++" and rule is lazy:
                    continue  # the line protocol does not say that a replica is lazy
                with self.subTest((name, kind)):
                    rule(World(ask))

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
