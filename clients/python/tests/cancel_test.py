"""Which cancelled calls count against an endpoint, and how writes wait for a client id."""

import socket
import unittest

import tidemark
from support import CUT, Case, fake_clock, problem
from tidemark._messages import Request
from tidemark._steps import FutureWait, run
from tidemark._waiting import with_timeout

READ, POLL = Request("GET", "", key="k"), Request("GET", "/v1/changes", long_poll_seconds=5)
WRITE = Request("PUT", "", b"1", key="k", is_write=True)


class Cancellations(Case):
    """The test takes the steps of each call itself, on a clock that only the test moves."""

    def setUp(self):
        super().setUp()
        self.now = 1000.0
        self.enterContext(fake_clock(lambda: self.now))
        self.hung = f"127.0.0.1:{self.enterContext(socket.create_server(('127.0.0.1', 0))).getsockname()[1]}"

    def begin(self, db, request):
        """Runs a call until it first waits."""
        self.addCleanup((call := db._operations.caller.call(request, tidemark.Session())).close)
        return call, next(call)

    def finish(self, call, step):
        def steps(step):
            try:
                while True:
                    step = call.send((yield step))
            except StopIteration as end:
                return end.value

        return run(steps(step))

    def cancel(self, db, request, seconds, count=1):
        calls = [self.begin(db, request) for _ in range(count)]
        self.now += seconds
        for call, _ in calls:
            call.close()

    def test_the_client_moves_once_cancelled_calls_have_waited_a_fifth_of_the_timeout(self):
        for request in READ, WRITE:
            db = self.client([self.hung, self.cluster.endpoints[0]], timeout=10)
            for _ in range(4):
                self.assertEqual(db.route.reason, "first")
                self.cancel(db, request, 0.5)
            self.assertEqual(db.route, (self.cluster.endpoints[0], "failed"))

    def test_one_cancellation_concurrent_ones_and_long_polls_move_no_client(self):
        for request, seconds, count, rounds in (READ, 5, 1, 1), (READ, 0.5, 20, 1), (POLL, 1, 1, 5):
            db = self.client([self.hung, self.cluster.endpoints[0]], timeout=10)
            for _ in range(rounds):
                self.cancel(db, request, seconds, count)
            self.assertEqual(db.route.reason, "first")

    def test_a_time_limit_of_the_package_moves_no_client(self):
        db = self.client([self.hung, self.cluster.endpoints[0]], timeout=10)
        for _ in range(5):
            next(call := with_timeout(1, db._operations.caller.call(READ, tidemark.Session())))
            self.now += 1
            self.assertRaises(tidemark.Unavailable, call.send, False)
        self.assertEqual(db.route.reason, "first")

    def test_an_answer_ends_the_count_for_its_kind_of_call(self):
        for request, reason in (READ, "first"), (WRITE, "failed"):
            proxy, gate = self.proxy(), self.gate()
            proxy.meddle = lambda seen, gate=gate: seen.forward() if "answered" in seen.path else gate.wait() and CUT
            db = self.client([proxy.endpoint, self.cluster.endpoints[0]], timeout=1000)
            for _ in range(2):
                db.get("answered")
                self.cancel(db, request, 100)
            self.assertEqual(db.route.reason, reason)

    def test_a_write_that_waits_for_a_client_id_keeps_its_deadline_and_names_the_endpoint(self):
        db = self.client(self.hung, timeout=10)
        self.begin(db, WRITE)
        call, step = self.begin(db, Request("PUT", "", b"1", key="k", is_write=True, timeout=1))
        self.assertEqual((type(step), step.seconds), (FutureWait, 1))
        self.now += 1
        self.assertRaisesRegex(tidemark.Unavailable, self.hung, run, call)

    def test_waiting_writes_share_a_refusal_and_take_over_after_a_cancellation(self):
        proxy, refusing, opening = self.proxy(), self.gate(), self.gate()
        db = self.client(proxy.endpoint)
        proxy.script("POST", lambda _: refusing.wait() and problem(403, 10, "access_denied"),
                     lambda seen: opening.wait() and seen.forward())
        calls = [self.begin(db, WRITE) for _ in range(3)]
        refusing.set()
        for call in calls:
            self.assertRaisesRegex(tidemark.NoEffect, "made up", self.finish, *call)
        self.assertEqual(len(proxy.seen), 1)
        (first, _), second = self.begin(db, WRITE), self.begin(db, WRITE)
        first.close()
        opening.set()
        self.assertTrue(self.finish(*second).is_ok)


if __name__ == "__main__":
    unittest.main()
