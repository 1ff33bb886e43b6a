"""Checks that a write that may have been applied is never reported as failed.

The real client runs in virtual time, and sees connections, replies, refusals and timeouts in random order. Only the
HTTP exchanges are faked.
"""

import collections
import concurrent.futures
import json
import math
import random
import ssl
import unittest
from unittest import mock

import tidemark
from support import fake_clock, non_node_response, problem
from tidemark._http import Endpoint, Headers, Response, TransportFailure
from tidemark._steps import FutureWait

TIMEOUT = 0.1
WRITTEN = 200, {"ETag": '"2"'}, b'{"commit_index": 2}'
# Pairs of (how an HTTP exchange ends, whether the write may have been applied). None means that no answer arrives.
ENDS = [(WRITTEN, True), (None, True), (None, True), ("cut", True), ("cut kept", True), (non_node_response(502), True),
        (non_node_response(403), True), (non_node_response(404), True), (problem(504, 13, effect="unknown"), True),
        ("unreachable", False), ("unreachable", False), ("untrusted", False), (problem(503, 11), False),
        (problem(503, 11), False), (problem(401, 10, "access_denied"), False), (problem(400, 12), False),
        (problem(404, 10), False), (problem(409, 13, "outcome_forgotten", "unknown"), False)]


def response(status, headers, body):
    return Response(status, Headers("".join(f"\r\n{name}: {value}" for name, value in headers.items())), body)


class World:
    def __init__(self, seed):
        self.random, self.now, self.timers = random.Random(seed), 0, []
        self.may_be_applied = self.is_acknowledged = False

    def pause(self, is_endless=False):
        """Waits for a random time, or forever. Returns False if the client gave up on the request first."""
        seconds = math.inf if is_endless else self.random.choice((0, 0.01, 0.1, 0.5)) * self.random.random() * TIMEOUT
        self.timers.append((self.now + seconds, future := concurrent.futures.Future()))
        return (yield FutureWait(future, math.inf))

    def exchange(self, method, target, *_, on_send=lambda: None):
        if target == "/readyz":
            on_send()
            return response(200, {"Tidemark-Cluster": "aa", "Tidemark-Leader": "n1"}, b"{}")
        if target == "/v1/clients":
            return response(200, {}, json.dumps({"client": 1, "key": "00"}).encode())
        end, may_apply = self.random.choice(ENDS)
        if not (yield from self.pause()):
            return TransportFailure(TimeoutError(), may_have_been_sent=False, was_reused=False)
        if end in ("unreachable", "untrusted"):
            return TransportFailure(ssl.SSLCertVerificationError() if end == "untrusted" else OSError(), False, False)
        self.may_be_applied |= may_apply
        if not (yield from self.pause(is_endless=end is None)):
            return TransportFailure(TimeoutError(), may_have_been_sent=True, was_reused=False)
        self.is_acknowledged |= end is WRITTEN
        return TransportFailure(OSError(), True, end == "cut kept") if isinstance(end, str) else response(*end)

    def write(self, db):
        """Runs one write to its end. Returns the name of the error's class, or None on success."""
        self.may_be_applied = self.is_acknowledged = False
        steps = db._operations.caller.call(tidemark._operations.put_request("k", 1, None, None), tidemark.Session())
        try:
            for step in steps:
                self.now = max(self.now, min([self.now + step.seconds, *(time for time, _ in self.timers)])) + 1e-6
                for timer in [timer for timer in self.timers if timer[0] <= self.now]:
                    self.timers.remove(timer)
                    timer[1].set_result(None)
        except tidemark.Error as error:
            return type(error).__name__
        return None


class Doubt(unittest.TestCase):
    def test_a_write_that_may_have_been_applied_is_never_reported_as_failed(self):
        seen = collections.Counter()
        for seed in range(300):
            world = World(seed)
            with (fake_clock(lambda world=world: world.now), mock.patch.object(Endpoint, "exchange", world.exchange),
                  mock.patch("random.random", world.random.random), mock.patch("random.SystemRandom", lambda: random)):
                db = tidemark.Client([f"127.0.0.{i + 1}" for i in range(1 + seed % 4)], timeout=TIMEOUT,
                                     route=("ordered", "nearest")[seed // 4 % 2], max_connections=1 + seed // 8 % 2)
                for _ in range(4):
                    seen[error := world.write(db)] += 1
                    if error is None:
                        self.assertTrue(world.is_acknowledged, f"seed {seed}")
                    elif world.may_be_applied:
                        self.assertEqual(error, "MayHaveHappened", f"seed {seed}")
        self.assertEqual(set(seen), {None, "MayHaveHappened", "NoEffect", "Unavailable"})


if __name__ == "__main__":
    unittest.main()
