"""Checks that all clients treat a lock alike (docs/locks.md), by running each scenario against each client.

Each client is a process that behaves like `tidemark lock`: it prints its fencing token, holds the lock until its input
ends, and reports the result in its exit status. A scenario is named for its situation, and `Run.finish` takes what must
come of it: the exit status, and the value that is left in the lock's key.

The TTL and the wait are an hour unless a scenario sets them. So a client fails if it waits for an expiry, as for that
of a key which it has created itself. Callers of one client must queue in that client, which the count of writes shows.
"""

import concurrent.futures
import json
import os
import pathlib
import re
import select
import signal
import socket
import subprocess
import sys
import threading
import unittest

import tidemark
from languages import runnable
from link import Link
from loopback import TIMEOUT, Stack, start_cluster, wait_for
from rig.child_clock import CLOCKED_CLIENT, ChildClock

HERE = pathlib.Path(__file__).absolute().parent
CLIENT = os.environ.get("CLIENT_PROGRAM", CLOCKED_CLIENT)
LIBRARIES = runnable({"threads": [sys.executable, HERE / "lock_user.py", "threads"],
                      "asyncio": [sys.executable, HERE / "lock_user.py", "asyncio"],
                      "javascript": ["node", HERE / "lock_user.js"]})
ALL = [*LIBRARIES, "command"]
OK, HELD, OUTAGE, LOST = 0, 1, 3, 4
HOUR = 3600
# In HTTP and in the line protocol.
WRITE, POLL = rb'^PUT |"type": "write"', rb'max_wait_ms(=|": )[1-9]'
SCENARIOS = {}


def scenario(name, kinds=ALL):
    return lambda function: SCENARIOS.setdefault(name, (function, kinds))


class Run(unittest.TestCase):
    """One scenario with one kind of client."""

    def __init__(self, stack, node, kind, name):
        super().__init__()
        self.stack, self.node, self.kind, self.key = stack, node, kind, f"{kind}/{name}"
        self.db = stack.enter_context(tidemark.Client(node.http, timeout=TIMEOUT))
        self.link = Link(stack, node.client_port if kind == "command" else node.http_port)
        self.clock = ChildClock(stack.dir)

    def start(self, ttl=HOUR, wait=HOUR, timeout=60, users=1, before=""):
        endpoints = before + self.link.endpoint
        if self.kind == "command":
            words = [CLIENT, "--connect", endpoints, f"--timeout-ms={timeout * 1000}", "lock", self.key, "--ttl",
                     f"{ttl}s", "--max-wait", f"{wait}s", "--", "sh", "-c", "echo $TIDEMARK_FENCING_TOKEN; exec cat"]
        else:
            options = json.dumps({"ttl": ttl, "wait": wait, "timeout": timeout, "users": users})
            words = [*LIBRARIES[self.kind], endpoints, self.key, options]
        user = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=self.clock.env)
        self.stack.enter_context(user)
        self.stack.callback(user.kill)
        return user

    def start_waiter(self, **options):
        self.db.put(self.key, "theirs", ttl=HOUR)
        waiter = self.start(**options)
        wait_for(lambda: self.link.count(POLL), "a long poll")
        return waiter

    def token_of(self, user):
        self.assertTrue(select.select([user.stdout], [], [], TIMEOUT)[0], "the lock was not acquired")
        return int(user.stdout.readline())

    def finish(self, user, status, value=None):
        user.stdin.close()
        self.assertEqual((user.wait(TIMEOUT), self.db.get(self.key)), (status, value))


@scenario("The holder releases the lock")
def release(run):
    holder = run.start()
    token, entry = run.token_of(holder), run.db.read(run.key)
    run.assertEqual((entry.mod_index, round(entry.ttl / HOUR)), (token, 1))
    run.assertRegex(entry.value, rf"^{re.escape(socket.gethostname())}:\d+:")
    run.finish(holder, OK)


@scenario("Another client holds the lock")
def contention(run):
    waiter = run.start_waiter()
    last = run.db.put(run.key, "theirs", ttl=0.1)
    run.assertGreater(run.token_of(waiter), last.mod_index)
    run.finish(waiter, OK)


@scenario("The wait ends while the lock is held")
def held(run):
    run.db.put(run.key, "theirs", ttl=HOUR)
    for user in [run.start(wait=wait) for wait in (0, 1)]:
        run.finish(user, HELD, "theirs")


@scenario("The wait ends during an outage")
def outage(run):
    waiter = run.start_waiter()
    run.link.go_down()
    run.db.put(run.key, "theirs", ttl=HOUR)  # ends the long poll
    run.link.seen.clear()
    wait_for(lambda: len(run.link.seen) > 2, "retries")
    run.clock.skip(HOUR)  # only once, so that a waiter with a later deadline hangs
    run.finish(waiter, OUTAGE, "theirs")


@scenario("No node answers the first request")
def no_node(run):
    run.link.go_down()
    run.finish(run.start(timeout=1, users=3), OUTAGE)


@scenario("The first endpoint hangs")
def hung_node(run):
    hung = run.stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    for wait in 0, 1:
        run.finish(run.start(ttl=3, wait=wait, timeout=10, before=f"127.0.0.1:{hung.getsockname()[1]},"), OK)


@scenario("An outage hides that a waiter has created the key")
def own_key(run):
    waiter = run.start_waiter(timeout=60)
    run.link.on_next_request(WRITE, run.link.go_down)
    run.db.delete(run.key)
    wait_for(lambda: run.db.read(run.key), "the key")
    for _ in "the write", "the question for its fate":
        run.clock.skip(60)
        run.link.seen.clear()
        wait_for(lambda: len(run.link.seen) > 2, "retries")
    run.link.is_down = False
    run.finish(waiter, OK)


@scenario("The call is cancelled")
def cancellation(run):
    goes_on = threading.Event()
    run.link.on_next_request(WRITE, goes_on.wait)
    user = run.start()
    wait_for(lambda: run.link.count(WRITE), "the write")
    user.send_signal(signal.SIGINT)
    if run.kind in ("threads", "asyncio"):  # the others await the answer
        user.wait(TIMEOUT)
        with socket.create_connection(("127.0.0.1", run.node.http_port)) as late:
            late.sendall(next(request for request in run.link.seen if re.search(WRITE, request)))
            late.recv(1)
    goes_on.set()
    user.stdin.close()
    # A signal may be handled only after the lock was acquired.
    run.assertIn(user.wait(TIMEOUT), (128 + signal.SIGINT, -signal.SIGINT, OK))
    run.assertIsNone(run.db.read(run.key))


@scenario("Many callers of one client wait", LIBRARIES)
def queue(run):
    users = run.start_waiter(users=20)
    run.db.delete(run.key)
    run.finish(users, OK)
    tokens = [int(line) for line in users.stdout]
    run.assertEqual((len(set(tokens)), tokens), (20, sorted(tokens)))
    run.assertLessEqual(run.link.count(WRITE), 2 * 20)


@scenario("Somebody changes or deletes the key")
def theft(run):
    run.token_of(holder := run.start(ttl=3))
    run.db.put(run.key, "theirs")
    run.assertEqual((holder.wait(TIMEOUT), run.db.get(run.key)), (LOST, "theirs"))


@scenario("No renewal succeeds")
def no_renewal(run):
    run.token_of(holder := run.start(ttl=2))
    run.link.go_down()
    run.assertEqual(holder.wait(TIMEOUT), LOST)


@scenario("The holder is suspended for longer than the TTL")
def suspension(run):
    changes = run.db.changes(key=run.key)
    run.token_of(holder := run.start(ttl=2))
    pid = int(next(changes).value.split(":")[1])
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_for(lambda: run.db.read(run.key) is None, "the expiry")
    finally:
        os.kill(pid, signal.SIGCONT)
    run.finish(holder, LOST)


@scenario("The holder is killed")
def crash(run):
    token = run.token_of(holder := run.start(ttl=2))
    holder.kill()
    with run.db.lock(run.key, ttl=HOUR, timeout=TIMEOUT) as next_holder:
        run.assertGreater(next_holder.fencing_token, token)


class Locks(unittest.TestCase):
    def test_each_client_passes_each_scenario(self):
        signal.signal(signal.SIGINT, signal.default_int_handler)  # children would inherit that it is ignored
        node, = start_cluster(self.enterContext(Stack()), 1, "--in-memory")

        def play(name, kind):
            with Stack() as stack:
                SCENARIOS[name][0](Run(stack, node, kind, name))

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            runs = {(name, kind): pool.submit(play, name, kind) for name in SCENARIOS for kind in SCENARIOS[name][1]}
        for case, result in runs.items():
            with self.subTest(case):
                result.result()


if __name__ == "__main__":
    unittest.main()
