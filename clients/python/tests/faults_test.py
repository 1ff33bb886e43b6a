"""What a call does, and says, when answers are lost, late or not a node's."""

import concurrent.futures
import contextlib
import copy
import http.client
import itertools
import random
import re
import socket
import unittest
import urllib.parse
from unittest import mock

import nodes
import tidemark
from support import (
    CUT,
    HOUR,
    STACK,
    Case,
    forward_then_reply,
    non_node_response,
    problem,
    virtual_time,
)
from tidemark._call_errors import CallErrors

DENIED = problem(401, 10, "access_denied")
FORGOTTEN = problem(409, 13, "outcome_forgotten", "unknown")


class Faults(Case):
    def setUp(self):
        super().setUp()
        self.faults = self.proxy()
        self.through = self.client(self.faults.endpoint)

    def test_a_write_whose_answers_are_lost_happens_once(self):
        self.through.put(self.key, [])
        self.faults.script("POST", forward_then_reply(CUT), forward_then_reply(non_node_response(502)),
                           problem(503, 11), forward_then_reply(problem(504, 13, effect="unknown")))
        self.through.txn([["append", self.key, 1]])
        self.assertEqual(self.db.get(self.key), [1])
        self.assertEqual(len(self.faults.headers("POST", "Host")), 6)

    def test_a_retry_is_told_the_outcome_of_the_first_try(self):
        self.faults.script("PUT", forward_then_reply(CUT))
        version = self.through.put(self.key, 1, if_absent=True).version
        self.faults.script("PUT", forward_then_reply(CUT))
        self.assertRaises(tidemark.ConditionFailed, self.through.put, self.key, 2, if_absent=True)
        self.faults.script("DELETE", forward_then_reply(CUT))
        self.assertTrue(self.through.delete(self.key, if_version=version))

    def test_a_refusal_speaks_only_of_its_own_try(self):
        for expected, steps in [
                (tidemark.NoEffect, [DENIED]), (tidemark.NoEffect, [problem(503, 11), DENIED]),
                (tidemark.MayHaveHappened, [CUT, DENIED]),
                (tidemark.MayHaveHappened, [non_node_response(504), problem(400, 12)]),
                (tidemark.MayHaveHappened, [non_node_response(502), problem(503, 11), DENIED]),
                (tidemark.MayHaveHappened, [CUT, FORGOTTEN]), (tidemark.MayHaveHappened, [non_node_response(200)]),
                (tidemark.MayHaveHappened, [(200, {}, b"{}")]), (tidemark.MayHaveHappened, [non_node_response(412)])]:
            self.faults.script("PUT", *steps)
            with self.subTest(steps), self.assertRaises(expected):
                self.through.put(self.key, 1)

    def test_an_open_outcome_names_a_refusal_rather_than_a_later_failure(self):
        errors = CallErrors()
        errors.record_refusal(tidemark.NoEffect("the value is too large"))
        errors.record_failure(mock.Mock(), "no answer in time")
        self.assertRegex(str(errors.to_error("unknown")), "may have taken effect; last, the value is too large")

    def test_after_an_open_outcome_the_next_read_is_linearizable(self):
        session = tidemark.Session()
        self.db.put(self.key, "old", session=session)
        self.hold_n3()
        late = self.client(self.cluster.endpoints[::-1], max_staleness=HOUR, timeout=10)
        mirror = late.mirror(self.prefix)
        self.faults.script("PUT", forward_then_reply(CUT), DENIED)
        self.assertRaises(tidemark.MayHaveHappened, self.through.put, self.key, "new", session=session)
        self.assertEqual((session.token, session.wrote), (None, True))  # so the cookie is removed
        self.assertEqual(mirror.get(self.key, session=session), "new")
        self.assertIsNotNone(session.token)

    def test_tokens_mirrors_and_locks_need_only_the_rights_to_one_prefix_and_the_empty_key(self):
        session = tidemark.Session()
        self.through.put(self.key, 1, session=session)
        self.faults.script("PUT", forward_then_reply(CUT), DENIED)
        self.assertRaises(tidemark.MayHaveHappened, self.through.put, self.key, 2, session=session)
        self.assertEqual(self.through.get(self.key, session=session), 2)
        self.assertTrue(self.through.mirror(self.prefix).wait(100))
        self.enterContext(mock.patch("tidemark._lock._GRACE_SECONDS", 100))  # the last read may be slow too
        with self.assertRaises(tidemark.LockTimeout), self.through.lock(self.key, timeout=1):
            pass
        for one in list(self.faults.seen):
            query = dict(urllib.parse.parse_qsl(one.path.partition("?")[2], keep_blank_values=True))
            if one.path not in ("/v1/clients", "/v1/key?key=&max_staleness_ms=0"):
                self.assertTrue(query.get("key", query.get("prefix", "")).startswith(self.prefix), one.path)

    def test_a_refused_position_leaves_the_session_alone(self):
        lost, own, foreign = [], tidemark.Session(), self.foreign_token()
        self.db.get(self.key, session=own)
        self.db.put(self.key, 1)
        session = tidemark.Session(own.token, on_lost=lost.append)
        self.assertRaises(tidemark.HistoryLost, next, self.db.changes(self.key, since=foreign, session=session))
        self.assertEqual((lost, session.wrote), ([], False))
        session = tidemark.Session(foreign, on_lost=lost.append)
        self.assertEqual((next(self.db.changes(self.key, since=own.token, session=session)).value, len(lost)), (1, 1))

    def test_an_integer_that_is_too_long_for_int(self):
        self.faults.script("PUT", lambda request: (setattr(request, "body", b"9" * 5000), request.forward())[1])
        self.through.put(self.key, 0)
        mirror = self.db.mirror(self.prefix)
        self.assertTrue(mirror.wait(100))
        self.assertEqual(mirror.get(self.key, session=tidemark.Session("new")), 10**5000 - 1)

    def test_a_proxys_404_is_no_missing_key(self):
        self.faults.script("GET", non_node_response(404), non_node_response(404))
        self.assertRaises(tidemark.NoEffect, self.through.get, self.key)

    def test_a_timeout_names_each_earlier_refusal_once(self):
        status, headers, body = problem(503, 11, "disk_full")
        full, never, hung = (status, headers, body.replace(b"made up", b"disk full")), self.gate(), []
        at = self.faults.endpoint

        def hang(_):
            hung.append(True)
            return never.wait() and CUT

        self.enterContext(virtual_time(hangs=lambda _: hung))
        for method, expected, call in (("PUT", tidemark.MayHaveHappened, lambda db: db.put(self.key, 1)),
                                       ("GET", tidemark.Unavailable, lambda db: db.get(self.key))):
            hung.clear()
            self.faults.script(method, full, full, problem(503, 11, "no_leader"), *[hang] * 10)
            with self.assertRaises(expected) as raised:
                call(self.client(at, timeout=5))
            self.assertEqual(str(raised.exception).partition("; ")[2],
                             f"last, {at}: no answer in time; earlier, {at}: disk full; earlier, {at}: made up")
            self.assertIsNone(raised.exception.reason)

    @virtual_time()
    def test_an_unknown_outcome_quotes_the_causes_of_refusals_but_not_their_advice(self):
        texts = [
            ("n1: no leader was found within 500 ms", "; nothing was done: try again, or ask another node"),
            ("the disk of the leader, n2, is full", ": nothing was done. Writes are refused; free some space"),
            ("the leader accepts no more writes for now", ": nothing was done; try again"),
            ("n1 has as many connections as it accepts (5)", ": ask another node, or try later"),
            ("the token is unknown", " (an earlier try under the same id may have happened: send it again)"),
        ]
        answers = [problem(503, 11, f"reason_{i}") for i in range(len(texts))]
        answers = [(status, headers, body.replace(b"made up", "".join(parts).encode()))
                   for (status, headers, body), parts in zip(answers, texts)]
        self.faults.script("PUT", non_node_response(502), *answers, *answers[-1:] * 100)
        with self.assertRaises(tidemark.MayHaveHappened) as raised:
            self.client(self.faults.endpoint, timeout=10).put(self.key, 1)
        _, last, _, *earlier = re.split("; (?:last|earlier), [0-9.:]+ ", str(raised.exception))
        self.assertEqual([*earlier, last], [cause for cause, _ in texts])

    @virtual_time()
    def test_when_the_time_is_over(self):
        opened = 200, {}, b'{"client": 1, "key": "00"}'
        for expected, answer in ((tidemark.MayHaveHappened, non_node_response(504)),
                                 (tidemark.Unavailable, problem(503, 11))):
            self.faults.meddle = lambda request, answer=answer: answer if request.command == "PUT" else opened
            self.assertRaises(expected, self.client(self.faults.endpoint, timeout=2).put, self.key, 1)
        self.assertRaises(tidemark.Unavailable, self.client(f"127.0.0.1:{STACK.port()}", timeout=0.1).put, self.key, 1)

    @virtual_time(hangs=lambda _: True)
    def test_a_call_ends_at_its_timeout_which_is_ten_seconds_by_default(self):
        never, clock = self.gate(), tidemark._caller.time.monotonic
        self.faults.meddle = lambda _: never.wait() and CUT
        for timeout, seconds in (2, 2), (None, 10):
            began = clock()
            self.assertRaises(tidemark.Unavailable, self.client(self.faults.endpoint, timeout=timeout).get, self.key)
            self.assertAlmostEqual(clock() - began, seconds, places=2)

    def test_no_try_follows_a_pause_that_lasts_until_the_time_is_over_though_timers_are_early(self):
        opened, busy = (200, {}, b'{"client": 1, "key": "00"}'), problem(503, 11)
        busy = (*busy[:2], busy[2].replace(b'"code"', b'"retry_after_ms": 9000, "code"'))
        self.faults.meddle = lambda request: busy if request.command == "PUT" else opened
        with virtual_time(early=0.3):
            self.assertRaises(tidemark.Unavailable, self.client(self.faults.endpoint, timeout=3).put, self.key, 1)
        self.assertEqual(len(self.faults.headers("PUT", "Host")), 1)

    def test_a_forgotten_id_is_replaced(self):
        self.through.put(self.key, 1)

        def with_another_key(request):
            client, seq, _, first = request.headers["Tidemark-Once"].split(":")
            request.headers.replace_header("Tidemark-Once", f"{client}:{seq}:{'1' * 16}:{first}")
            return request.forward()

        self.faults.script("PUT", with_another_key)
        self.through.put(self.key, 2)
        self.assertEqual((self.db.get(self.key), len(self.faults.headers("POST", "Host"))), (2, 2))

    def test_dead_and_silent_endpoints_are_passed_over(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            endpoints = [f"127.0.0.1:{STACK.port()}", f"127.0.0.1:{silent.getsockname()[1]}", self.faults.endpoint]
            db = self.client(endpoints, timeout=10)
            db.put(self.key, 1)
            self.assertEqual(db.get(self.key), 1)
            silent.setblocking(False)
            silent.accept()[0].close()
            with contextlib.suppress(BlockingIOError):  # apart from probes, it was asked only once
                while True:
                    with silent.accept()[0] as later:
                        db.close()
                        self.assertIn(later.recv(11), (b"GET /readyz", b""))

    def test_a_kept_connection_to_a_dead_node_leaves_no_doubt(self):
        single = nodes.start_single_node(self.enterContext(type(STACK)()))
        db = self.client(single.endpoints)
        db.put(self.key, 1)
        single.kill(0)
        with virtual_time():
            self.assertRaises(tidemark.NoEffect, db.put, self.key, 2)

    def test_a_late_answer_does_not_move_the_token_back_nor_lose_its_write(self):
        session, done, gate = tidemark.Session(), self.gate(), self.gate()
        self.faults.script("PUT", lambda request: (request.forward(), done.set(), gate.wait())[0])
        with concurrent.futures.ThreadPoolExecutor() as threads:
            slow = threads.submit(self.through.put, self.key, 1, session=session)
            done.wait()
            self.through.put(self.key, 2, session=session)
            token = session.token
            gate.set()
            slow.result()
        self.assertEqual(session.token, token)
        self.through.put(self.key, 3)
        seqs, oldest_pending = zip(*(map(int, once.split(":")[1::2])
                                     for once in self.faults.headers("PUT", "Tidemark-Once")))
        self.assertEqual((sorted(set(seqs)), oldest_pending), (list(seqs), (seqs[0], seqs[0], seqs[2])))

    def test_a_slow_definite_error_is_raised_while_a_second_try_is_in_flight(self):
        self.through.put(self.key, "text")
        has_second_try, gate = self.gate(), self.gate()
        with virtual_time() as make_overdue:
            self.faults.script("POST", lambda request: (make_overdue(), has_second_try.wait(), request.forward())[-1],
                               lambda _: (has_second_try.set(), gate.wait(), CUT)[-1])
            with self.assertRaises(tidemark.NoEffect) as raised:
                self.through.increment(self.key)
        self.assertEqual(raised.exception.reason, "not_an_integer")

    def test_copies_from_a_memory_snapshot_do_not_get_each_others_results(self):
        self.db.put(self.key, 0)
        writer = self.db._operations.caller.writes.get().writer
        snapshot, random_state = copy.copy(writer), random.getstate()
        for count in range(1, 6):
            resumed = self.client(self.cluster.endpoints)
            resumed._operations.caller.writes.get().writer = copy.copy(snapshot)
            random.setstate(random_state)
            self.assertEqual(resumed.increment(self.key), count)

    def test_a_client_gets_a_new_id_before_its_numbers_run_out(self):
        with mock.patch("tidemark._writer._random_step", return_value=2 ** 51):
            self.assertEqual([self.through.increment(self.key) for _ in range(6)], [1, 2, 3, 4, 5, 6])
        self.assertEqual([request.path for request in self.faults.seen].count("/v1/clients"), 3)

    def test_the_token_of_a_restored_cluster_replaces_that_of_its_parent(self):
        restored = f"bbbbbbbb:{2**32 + 9}:1:22222222"
        self.faults.script("GET", (200, {"Tidemark-Session": restored}, b"1"))
        with tidemark.session("aaaaaaaa:7:5:11111111") as session:
            self.through.get(self.key)
        self.assertEqual(session.token, restored)

    def test_a_client_and_its_mirror_outlive_a_restore(self):
        stack = self.enterContext(type(STACK)())
        old, kept, lost = nodes.start_single_node(stack), tidemark.Session(), tidemark.Session()
        self.faults.target = old.endpoints[0]
        mirror = self.through.mirror(self.prefix)
        self.through.put(self.key, "kept", session=kept)
        connection = http.client.HTTPConnection(old.endpoints[0])
        connection.request("GET", "/v1/backup")
        (stack.dir / "backup").write_bytes(connection.getresponse().read())
        connection.close()
        self.through.put(self.key, "lost", session=lost)
        self.assertTrue(mirror.wait(100, session=lost))
        self.faults.target = nodes.start_single_node(stack, stack.dir / "backup").endpoints[0]

        cookie = kept.token
        self.through.put(self.prefix, 1, session=kept)  # under an id that the new cluster does not know
        self.assertNotIn(cookie[:8], kept.token)
        self.assertTrue(mirror.wait(100, session=kept))
        self.assertEqual(mirror.get(self.key, session=tidemark.Session(cookie)), "kept")
        self.assertRaises(tidemark.HistoryLost, mirror.get, self.key, session=lost)
        mirror.close()

    def test_changes_are_neither_missed_nor_repeated_when_answers_are_lost(self):
        changes = self.through.changes(self.prefix)
        self.db.put(self.key, 0)
        self.faults.script("GET", forward_then_reply(CUT),
                           lambda request: (self.db.put(self.key, 1), non_node_response(502))[1])
        self.assertEqual([one.value for one in itertools.islice(changes, 2)], [0, 1])
        self.faults.script("GET", problem(410, 22, "compacted"))
        self.assertRaises(tidemark.Compacted, next, changes)
        self.db.put(self.key, 2)
        self.assertEqual(next(changes).value, 2)

    def test_an_id_is_replaced_if_another_process_uses_it_and_after_close(self):
        def after_another_write(request):
            own, request.body = request.body, b"7"
            request.forward()
            request.body = own
            return request.forward()

        self.faults.script("PUT", after_another_write)
        self.through.put(self.key, 1)
        self.assertEqual(self.db.get(self.key), 1)
        self.through.close()
        self.through.put(self.key, 2)
        self.assertEqual(len({once.partition(":")[0] for once in self.faults.headers("PUT", "Tidemark-Once")}), 3)


class AsyncFaults(Faults):
    is_async = True


if __name__ == "__main__":
    unittest.main()
