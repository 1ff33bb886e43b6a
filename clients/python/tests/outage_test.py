"""What stale_if_error allows, and what it does not."""

import itertools
import unittest
from unittest import mock

import tidemark
from loopback import wait_for
from support import CUT, HOUR, Case, problem, run_example
from tidemark import Session

STALE = problem(503, 11, "stale")


class Mirror(Case):
    """The mirror's own polls hang. Reads at a node work, and so show that the copy was not used."""

    def setUp(self):
        super().setUp()
        self.clock = 0
        self.enterContext(mock.patch("tidemark._mirror._now", lambda: (self.clock, 0)))
        self.faults, self.user, polls_go_on = self.proxy(), Session(), self.gate()
        self.renewal = lambda request: request.forward()

        def meddle(request):
            if "max_wait_ms=0" in request.path:
                return self.renewal(request)
            if "max_wait_ms" in request.path:
                polls_go_on.wait()
            return request.forward()

        self.faults.meddle, self.polls_go_on = meddle, polls_go_on
        self.through = self.client(self.faults.endpoint, max_staleness=HOUR, timeout=HOUR)
        self.db.put(self.key, "old", session=self.user)
        self.mirror = self.through.mirror(self.prefix, stale_if_error=10 * HOUR)
        self.assertTrue(self.mirror.wait(100, session=self.user))
        wait_for(lambda: "max_wait_ms=5000" in self.faults.seen[-1].path)
        self.db.put(self.key, "new", session=(writer := Session()))
        self.cluster.settle()
        self.ahead, self.clock = writer.token, 2 * HOUR

    def get(self, mirror=None):
        session = Session(self.user.token)
        return (mirror or self.mirror).get(self.key, session=session), session.stale_age

    def cut_off(self, answer=STALE):
        self.renewal = lambda _: answer
        with mock.patch("tidemark._mirror._OUTAGE_SECONDS", 0.1):
            self.assertEqual(self.get(), ("old", 2.25 * HOUR))

    def test_after_the_first_read_of_an_outage_the_copy_answers_without_a_request(self):
        self.cut_off(CUT)
        with mock.patch("tidemark._calls.Caller.call", side_effect=AssertionError):
            self.assertEqual(self.get(), ("old", 2.25 * HOUR))
            self.assertEqual(self.mirror.items(session=Session("new")), {self.key: "old"})
            lenient, visitor = self.through.mirror(self.prefix, assume_new=True, stale_if_error="any"), Session()
            self.clock = 1000 * HOUR
            self.assertEqual((lenient.get(self.key, session=visitor), visitor.stale_age), ("old", 1000.25 * HOUR))
        self.assertEqual((self.mirror.hits, self.mirror.stale_hits, self.mirror.misses), (4, 4, 0))

    def test_it_relaxes_neither_the_session_nor_other_mirrors_nor_its_own_limit(self):
        self.cut_off()
        for session in Session(self.ahead), Session():
            self.assertEqual((self.mirror.get(self.key, session=session), session.stale_age), ("new", None))
        self.assertRaises(tidemark.HistoryLost, self.mirror.get, self.key, session=Session(self.foreign_token()))
        self.user = Session("new")
        self.assertEqual(self.get(self.through.mirror(self.prefix)), ("new", None))
        self.clock = 10 * HOUR
        self.assertEqual(self.get(), ("new", None))
        self.assertEqual(self.mirror.hits, 1)

    def test_without_an_outage_an_old_copy_is_renewed(self):
        with mock.patch("tidemark._mirror._OUTAGE_SECONDS", 100):
            self.assertEqual((self.get()[1], self.mirror.hits, self.mirror.stale_hits), (None, 1, 0))

    def test_a_copy_that_gets_too_old_during_a_read_still_answers(self):
        self.renewal = lambda _: STALE
        clock = itertools.chain([(0, 0)], itertools.repeat((2 * HOUR, 0)))
        with mock.patch("tidemark._mirror._now", clock.__next__), mock.patch("tidemark._mirror._OUTAGE_SECONDS", 0.1):
            self.assertEqual(self.mirror.get(self.key, session=Session("new")), "old")

    def test_a_refusal_is_no_outage(self):
        self.renewal = lambda _: problem(401, 10, "access_denied")
        with mock.patch("tidemark._mirror._OUTAGE_SECONDS", 100):
            self.assertEqual((self.get()[1], self.mirror.hits), (None, 0))

    def test_the_outage_ends_when_a_node_answers(self):
        self.cut_off()
        self.renewal = lambda request: request.forward()
        self.polls_go_on.set()
        with mock.patch("tidemark._mirror._OUTAGE_SECONDS", 100):
            wait_for(lambda: self.get()[0] == "new")
            self.assertEqual(self.get(), ("new", None))

    def test_the_example_of_the_manual_and_bad_values(self):
        self.assertTrue(run_example("Reads during an outage", db=self.db)["flags"].wait(100))
        for value in -1, "all", True:
            self.assertRaisesRegex(ValueError, "stale_if_error", self.db.mirror, self.prefix, stale_if_error=value)


class AsyncMirror(Mirror):
    is_async = True


if __name__ == "__main__":
    unittest.main()
