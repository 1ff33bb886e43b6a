"""When a mirror may answer from memory."""

import queue
import threading
import unittest
import unittest.mock

import nodes
import tidemark
from loopback import wait_for
from support import CUT, HOUR, Case, forward_then_reply, problem, run_example
from tidemark import Session


class Mirror(Case):
    def setUp(self):
        super().setUp()
        self.faults = self.proxy()
        self.through = self.client(self.faults.endpoint)
        self.user = Session()
        self.db.put(self.key, ["old"], session=self.user)

    def mirror(self):
        mirror = self.through.mirror(self.prefix, max_staleness=HOUR)
        self.assertTrue(mirror.wait(100, session=self.user))
        return mirror

    def hold_changes(self, change=lambda request: None):
        """Each answer with changes waits for an item in the second queue, and says so in the first."""
        waiting, permits = queue.Queue(), queue.Queue()
        self.addCleanup(permits.put, None)

        def meddle(request):
            if not request.path.startswith("/v1/changes"):
                return request.forward()
            change(request)
            answer = request.forward()
            waiting.put(None)
            return permits.get() or answer

        self.faults.meddle = meddle
        return waiting, permits

    def held_mirror(self, change=lambda request: None):
        waiting, permits = self.hold_changes(change)
        permits.put(None)
        mirror = self.mirror()
        waiting.get()
        return mirror, waiting, permits

    def test_it_follows_writes_and_answers_without_a_request(self):
        mirror = self.mirror()
        other = self.prefix + "other"
        with tidemark.session(self.user):
            mirror.get(self.key).append("changed by a caller")
            self.assertEqual((mirror.get(self.key), mirror.get(other, 5)), (["old"], 5))
            self.db.put(other, 2**70)
            self.db.delete(self.key)
            self.assertTrue(mirror.wait(100))
            self.assertEqual((mirror.get(self.key), mirror.items()), (None, {other: 2**70}))
        self.assertEqual((mirror.hits, mirror.misses), (5, 0))
        self.assertEqual([one.path for one in self.faults.seen if one.path.startswith("/v1/key?")], [])
        self.assertEqual(self.through.mirror(self.prefix, max_staleness=HOUR).hits, 5)
        self.assertRaises(ValueError, mirror.get, "elsewhere")

    def test_items_are_sorted_once_for_each_state_and_belong_to_their_caller(self):
        first, mirror = self.prefix + "first", self.mirror()
        for value in {"a": [1]}, None:
            self.db.put(first, value, session=self.user)
            self.assertTrue(mirror.wait(100, session=self.user))
            with unittest.mock.patch("tidemark._mirror.sorted", wraps=sorted, create=True) as sort:
                for _ in range(3):
                    items = mirror.items(session=self.user)
                    self.assertEqual(list(items.items()), [(first, value), (self.key, ["old"])])
                    items.pop(self.key).clear()
                    if value:
                        items[first]["a"].clear()
            self.assertEqual((sort.call_count, mirror.misses), (1, 0))

    def test_who_has_seen_more_than_the_copy_is_served_by_a_node(self):
        mirror, _, _ = self.held_mirror()
        writer = Session()
        self.db.put(self.key, "new", session=writer)
        self.assertEqual(mirror.get(self.key, session=self.user), ["old"])
        for session in Session(writer.token), Session(), None:
            self.assertEqual(mirror.get(self.key, session=session), "new")
        self.assertEqual(mirror.items(session=Session(writer.token)), {self.key: "new"})
        # That a node has judged the token is not enough.
        self.assertEqual(mirror.get(self.key, session=Session(writer.token)), "new")
        self.assertEqual((mirror.hits, mirror.misses), (1, 5))

    def test_the_example_of_the_manual_hits(self):
        self.db.put("flags/dark-mode", True)
        example = run_example("A local copy", db=self.client(self.cluster.endpoints, max_staleness=HOUR))
        self.assertTrue(example["flags"].wait(100))
        self.assertEqual(([example["is_dark"]() for _ in range(100)], example["flags"].hits), ([True] * 100, 100))

    def test_assume_new_relaxes_only_this_mirror_and_only_without_a_token(self):
        strict, _, _ = self.held_mirror()
        mirror = self.through.mirror(self.prefix, max_staleness=HOUR, assume_new=True)
        visitor, writer, unsure = Session(), Session(), Session()
        self.db.put(self.key, "new", session=writer)
        self.assertEqual((mirror.get(self.key, session=visitor), mirror.items(), visitor.token),
                         (["old"], {self.key: ["old"]}, None))
        self.assertEqual([strict.get(self.key, session=visitor), mirror.get(self.key, session=visitor),
                          mirror.get(self.key, session=writer)], ["new"] * 3)
        lossy = self.proxy()
        lossy.script("PUT", forward_then_reply(CUT), problem(401, 10, "access_denied"))
        self.assertRaises(tidemark.MayHaveHappened, self.client(lossy.endpoint).put, self.key, "last", session=unsure)
        self.assertEqual(mirror.get(self.key, session=unsure), "last")

    def hold_long_polls(self):
        """Returns a mirror whose long polls are answered when the event is set, and the queue of their answers."""
        self.enterContext(unittest.mock.patch("tidemark._mirror._CATCH_UP_WAIT_SECONDS", 100))
        answers, gate = queue.Queue(), self.gate()

        def meddle(request):
            answer = request.forward()
            if "max_wait_ms=5000" in request.path:
                answers.put(answer)
                gate.wait()
            return answer

        self.faults.meddle = meddle
        mirror = self.mirror()
        wait_for(lambda: "max_wait_ms=5000" in self.faults.seen[-1].path)
        return mirror, answers, gate

    def test_it_catches_up_at_once_with_a_token_that_is_ahead_but_does_not_send_it(self):
        mirror, _, _ = self.hold_long_polls()
        self.faults.seen.clear()
        for i in range(20):
            self.db.put("another prefix", i, session=self.user)
            self.assertEqual([mirror.get(self.key, session=self.user) for _ in range(2)], [["old"]] * 2)
        self.assertEqual((mirror.hits, mirror.misses), (40, 0))
        self.assertEqual([one.headers["Tidemark-Session"] for one in self.faults.seen if "wait_ms=0" in one.path],
                         [None] * 20)
        cluster, index, term, stamp = self.user.token.split(":")
        forged = Session(f"{cluster}:{int(index) + 10**6}:{term}:{stamp}")
        self.assertRaises(tidemark.HistoryLost, mirror.get, self.key, session=forged)

    def test_a_late_long_poll_does_not_move_the_copy_back(self):
        for between in lambda: None, lambda: nodes.force_next_term(self.cluster):
            mirror, answers, gate = self.hold_long_polls()
            self.db.put(self.key, "first")
            answers.get()
            between()
            self.db.put(self.key, "second", session=self.user)
            self.assertEqual(mirror.get(self.key, session=self.user), "second")
            self.hold_changes()
            self.faults.seen.clear()
            gate.set()
            wait_for(lambda: self.faults.seen)
            self.assertEqual((mirror.get(self.key, session=Session("new")), mirror.misses), ("second", 0))
            self.assertIn(self.user.token.split(":")[3], self.faults.seen[0].path)
            mirror.close()

    def test_the_session_continues_with_the_token_of_the_copy(self):
        mirror, early = self.mirror(), Session(self.user.token)
        index = self.db.put(self.key, "new", session=self.user).mod_index
        self.assertTrue(mirror.wait(100, session=self.user))
        for session in early, Session("new"):
            self.assertEqual(mirror.get(self.key, session=session), "new")
            self.assertGreaterEqual(int(session.token.split(":")[1]), index)
        self.assertEqual(mirror.misses, 0)

    def test_its_age_counts_from_the_request_and_includes_the_bound_of_the_node(self):
        clock = [0]
        self.enterContext(unittest.mock.patch("tidemark._mirror._now", lambda: (0, clock[0])))
        mirror, waiting, permits = self.held_mirror()
        self.db.put(self.key, "first", session=self.user)
        waiting.get()
        clock[0] = HOUR * 0.74  # the answer was long on its way
        permits.put(None)
        self.assertTrue(mirror.wait(100, session=self.user))
        self.db.put(self.key, "second")
        self.assertEqual(mirror.get(self.key, session=self.user), "first")
        clock[0] = HOUR * 0.76
        mirror.get(self.key, session=self.user)
        self.assertEqual((mirror.hits, mirror.misses), (1, 1))
        self.assertIn(f"max_staleness_ms={HOUR * 250}&", self.faults.seen[1].path)

    def test_a_smaller_index_of_another_history_proves_nothing(self):
        mirror = self.mirror()
        cluster, _, term, _ = self.user.token.split(":")
        for token in self.foreign_token(), f"{cluster}:1:{term}:0badf00d":
            self.assertRaises(tidemark.HistoryLost, mirror.get, self.key, session=Session(token))
            self.assertEqual(mirror.get(self.key, session=Session(token, on_lost=lambda _: None)), ["old"])
            self.assertRaises(tidemark.HistoryLost, mirror.get, self.key, session=Session(token))
        self.assertEqual(mirror.hits, 0)

    def test_a_token_of_an_earlier_term_is_judged_once(self):
        cookie = self.user.token
        nodes.force_next_term(self.cluster)
        mirror = self.mirror()
        self.assertEqual([mirror.get(self.key, session=Session(cookie)) for _ in range(3)], [["old"]] * 3)
        self.assertEqual((mirror.hits, mirror.misses), (2, 1))

    def test_pages_of_several_states_are_no_copy_until_the_changes_reach_the_last(self):
        first, last = self.prefix + "a", self.prefix + "z"
        self.db.txn([["w", first, 0], ["w", last, 0]])

        def one_entry(request):
            request.path += "&limit=1"

        waiting, permits = self.hold_changes(one_entry)
        holding = self.faults.meddle

        def small_pages(request):
            if "limit=1000" in request.path:
                request.path = request.path.replace("limit=1000", "limit=2")
                if "after=" in request.path:
                    for value in 1, 2:
                        self.db.txn([["w", first, value], ["w", last, value]])
            return holding(request)

        self.faults.meddle = small_pages
        mirror = self.through.mirror(self.prefix, max_staleness=HOUR)
        for _ in range(2):
            waiting.get()
            self.assertFalse(mirror.wait(0))
            permits.put(None)
        self.assertTrue(mirror.wait(100))
        self.assertEqual(mirror.items(session=Session("new")), {first: 2, self.key: ["old"], last: 2})
        self.assertEqual(mirror.misses, 0)

    def test_a_change_without_its_value_is_read_at_a_node(self):
        def without_values(request):
            request.path += "&keys_only=true"

        mirror, _, permits = self.held_mirror(without_values)
        self.db.put(self.key, "large", session=self.user)
        for _ in range(100):
            permits.put(None)
        self.assertTrue(mirror.wait(100, session=self.user))
        self.assertEqual(mirror.get(self.key, session=Session("new")), "large")
        self.assertEqual(mirror.items(session=Session("new")), {self.key: "large"})
        self.assertEqual(mirror.hits, 0)

    def test_it_scans_again_if_the_changes_or_their_history_are_gone(self):
        mirror, waiting, permits = self.held_mirror()
        for answer in problem(410, 22, "compacted"), problem(409, 22, "token_lost_history"):
            self.db.delete(self.key)
            self.db.put(self.prefix, answer[0], session=self.user)
            waiting.get()
            permits.put(answer)
            waiting.get()
            self.assertFalse(mirror.wait(0))
            permits.put(None)
            self.assertTrue(mirror.wait(100, session=self.user))
            self.assertEqual(mirror.items(session=self.user), {self.prefix: answer[0]})
        self.assertEqual(mirror.misses, 0)

    def test_a_key_that_expires_leaves_the_copy(self):
        mirror = self.mirror()
        changes = self.db.changes(key=self.key)
        self.db.put(self.key, "short-lived", ttl=0.001)
        self.assertEqual(next(changes).kind, "write")
        user = Session(next(changes).since)
        self.assertTrue(mirror.wait(100, session=user))
        self.assertEqual((mirror.get(self.key, session=user), mirror.items(session=user), mirror.misses), (None, {}, 0))

    def test_a_session_with_an_open_write_is_served_by_a_node(self):
        mirror, _, _ = self.held_mirror()
        lossy = self.proxy()
        lossy.script("PUT", forward_then_reply(CUT), problem(401, 10, "access_denied"))
        self.assertRaises(tidemark.MayHaveHappened, self.client(lossy.endpoint).put, self.key, "new", session=self.user)
        self.assertEqual((mirror.get(self.key, session=self.user), mirror.hits), ("new", 0))

    def test_the_bound_is_a_second_by_default_and_at_least_a_tenth(self):
        self.assertRaises(ValueError, self.through.mirror, self.prefix, max_staleness=0.09)
        waiting, _ = self.hold_changes()
        self.through.mirror(self.prefix)
        waiting.get()
        self.assertIn("max_staleness_ms=250&", self.faults.seen[-1].path)

    def test_closing_the_client_ends_the_thread(self):
        before = set(threading.enumerate())
        mirror, _, _ = self.held_mirror()
        thread, = (one for one in set(threading.enumerate()) - before if one.name == "tidemark-mirror")
        self.through.close()
        thread.join(100)
        self.assertEqual((thread.is_alive(), mirror.get(self.key, session=self.user), mirror.hits), (False, ["old"], 0))

    def test_after_close_a_node_answers(self):
        mirror = self.mirror()
        mirror.close()
        self.assertEqual((mirror.get(self.key, session=self.user), mirror.hits), (["old"], 0))


class AsyncMirror(Mirror):
    is_async = True


if __name__ == "__main__":
    unittest.main()
