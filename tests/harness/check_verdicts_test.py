"""Compares the verdicts of `harness check` with a search through all orders, on tiny seeded histories."""
import json
import os
import random
import re
import subprocess
import unittest

from brute_force import (
    Shape,
    altered,
    correct_histories,
    is_correct,
    with_another_result,
)
from harness_case import HarnessCase
from rig.programs import HARNESS

HANG = 600  # seconds
SEEDS = range(100)
SIZE = int(os.environ.get("SIZE", "1000"))  # histories with every kind of trait
OTHER_KEY = Shape(timeout=0.6, ttl=0.2, index_of_update=0.6, index_of_timeout=0.2, index_of_read=0.7, need=0.7)
SHAPES = {
    "all fields": Shape(),
    "some reads without an index or a need": Shape(index_of_read=0.5, need=0.7),
    "ttl": Shape(ttl=0.5, index_of_read=0.5),
    "timeouts": Shape(timeout=0.4),
    "updates without an index": Shape(index_of_update=0.7),
    "everything": Shape(timeout=0.3, ttl=0.3, index_of_update=0.8, index_of_timeout=0.3, index_of_read=0.6, need=0.7),
}


def in_turn(*operations):
    """Gives each operation a session of its own and the key x, unless it has others. Each ends before the next begins."""
    history = []
    for number, op in enumerate(operations):
        usual = {"session": 100 + number, "outcome": "ok", "invoked": 10 * number}
        usual |= {} if op["f"] in ("txn", "batch_read", "scan") else {"key": "x"}
        usual |= {} if op.get("outcome") == "indeterminate" else {"returned": 10 * number + 5}
        history.append(usual | op)
    return history


def write(value, **fields):
    return {"f": "write", "value": value, **fields}


def timed_out(value, **fields):
    return write(value, outcome="indeterminate", **fields)


def ryw_read(value, **fields):
    return {"f": "ryw_read", "value": value, **fields}


def batch_read(x, y, **fields):
    return {"f": "batch_read", "items": [{"key": "x", "value": x}, {"key": "y", "value": y}], **fields}


def txn(*steps, **fields):
    return {"f": "txn", "txn": steps, **fields}


class Verdicts(HarnessCase):
    def passes(self, histories):
        """Checks all histories with one command. One in which nothing saw data counts as passed."""
        for number, history in enumerate(histories):
            (self.folder / str(number)).write_text("".join(json.dumps(op) + "\n" for op in history))
        done = subprocess.run([HARNESS, "check", *map(str, range(len(histories)))], cwd=self.folder, capture_output=True,
                              text=True, check=False, timeout=HANG)
        verdicts = re.split(r"^(?=ok |FAILED )", done.stdout, flags=re.MULTILINE)[1:]
        self.assertEqual(len(verdicts), len(histories), done.stderr)
        return [verdict.startswith("ok") or "nothing to judge" in verdict for verdict in verdicts]

    def expect(self, passes, histories):
        self.assertGreater(len(histories), 0)
        wrong = [history for history, passed in zip(histories, self.passes(histories)) if passed != passes]
        self.assertFalse(wrong[:1], f"{len(wrong)} of {len(histories)} verdicts are wrong")

    @staticmethod
    def drawn(shape):
        """For each seed: a correct history, the same with one result changed, and operations on another key."""
        for seed in SEEDS:
            rng = random.Random(seed)
            correct, other = correct_histories(rng, shape, OTHER_KEY)
            yield correct, with_another_result(rng, correct), other

    def test_a_history_that_some_log_explains_passes(self):
        for name, shape in SHAPES.items():
            with self.subTest(name):
                drawn = list(self.drawn(shape))
                self.assertTrue(all(is_correct(correct) for correct, _, _ in drawn))
                self.expect(True, [correct + other for correct, _, other in drawn])
                self.expect(True, [changed for _, changed, _ in drawn if is_correct(changed)])

    def test_a_history_that_no_log_explains_fails(self):
        for name, shape in SHAPES.items():
            with self.subTest(name):
                self.expect(False, [changed for _, changed, _ in self.drawn(shape) if not is_correct(changed)])

    def test_a_history_of_up_to_a_dozen_operations_gets_the_exact_verdict(self):
        verdicts = {True: [], False: []}
        for seed in range(SIZE):
            rng = random.Random(seed)
            indexed = rng.choice([0, 0, 0.6, 1])
            shape = Shape(index_of_update=indexed, index_of_read=indexed, index_of_timeout=indexed / 2, need=indexed,
                          shared_session=0.8, **{trait: rng.choice([0, 0.4]) for trait in
                                                 ("timeout", "ttl", "repeated_value", "tie", "counter", "bound")})
            history, _ = correct_histories(rng, shape, Shape(), most=12)
            if seed % 4 == 0:
                self.assertTrue(is_correct(history), history)
            else:
                history = altered(rng, history)
            verdicts[is_correct(history)].append(history)
        self.assertGreater(len(verdicts[False]), SIZE / 10)
        for passes, histories in verdicts.items():
            self.expect(passes, histories)

    def test_a_client_that_remembers_only_its_writes_is_told_how_to_say_so(self):
        def check(status, last_value, **fields):
            reads = [ryw_read(value, session=1, need=1, index=value, **fields) for value in (2, last_value)]
            history = in_turn(write(1, session=1, index=1), write(2, index=2), *reads)
            (self.folder / "history").write_text("".join(json.dumps(op) + "\n" for op in history))
            return self.harness(status, "check", "history")

        self.assertRegex(check(1, 1), '(?s)monotonic reads.*"carried": false')
        check(0, 1, carried=False)
        self.assertNotIn("carried", check(1, 3, carried=False))

    def test_a_short_fault_is_found_among_many_operations_on_other_keys(self):
        others = [write(1, key=f"k{i % 5}") for i in range(5000)]
        start = [write(1, returned=25), ryw_read(1, session=1), write(2, session=1)]
        self.expect(True, [in_turn(*start, ryw_read(2, session=1), *others)])
        self.expect(False, [in_turn(*start, ryw_read(1, session=1), *others)])

    def test_operations_on_another_key_never_make_a_wrong_history_pass(self):
        for name, shape in SHAPES.items():
            with self.subTest(name):
                drawn = list(self.drawn(shape))
                alone = self.passes([changed for _, changed, _ in drawn])
                self.expect(False, [changed + other for (_, changed, other), ok in zip(drawn, alone) if not ok])

    def test_an_update_without_an_index_excuses_only_the_reads_that_it_can_explain(self):
        seen = [write(1, index=2), timed_out(2), ryw_read(2, index=4)]
        of_y = [write(1, index=1), write(2, index=2), timed_out(3, key="y")]
        by_txn = [write(1, key="y", index=1), timed_out(2), txn(["r", "x", 2], ["w", "y", 3], index=3)]
        rows = [  # the first operations, a right last one, and a wrong last one
            (seen, ryw_read(1, index=3), ryw_read(1, index=5)),
            (seen, ryw_read(1, need=3), ryw_read(1, need=4)),
            ([*seen, write(3, index=5)], ryw_read(2, index=3), ryw_read(2, index=7)),
            ([*seen, write(3, index=5)], ryw_read(2, need=4), ryw_read(2, need=5)),
            (seen[:2], ryw_read(2, index=3), ryw_read(2, index=2)),
            ([write(1), write(2, index=2)], ryw_read(1, index=1), ryw_read(1, index=4)),
            ([*seen[:2], ryw_read(1, index=4)], ryw_read(2, index=5), ryw_read(2, index=4)),
            ([*of_y, batch_read(2, 3, index=3)], ryw_read(3, key="y", index=4), {"f": "ryw_read", "key": "y", "index": 4}),
            (of_y, batch_read(2, 3, index=3), batch_read(1, 3, index=3)),
            (of_y, batch_read(2, 3, need=2), batch_read(1, 3, need=2)),
            (by_txn, ryw_read(3, key="y", index=3), ryw_read(1, key="y", index=3)),
        ]
        self.expect(True, [in_turn(*first, right) for first, right, _ in rows])
        self.expect(False, [in_turn(*first, wrong) for first, _, wrong in rows])

    def test_an_unanswered_cas_may_come_before_or_after_an_expiry(self):
        cas = {"f": "cas", "value": 2, "outcome": "indeterminate", "index": 3}
        first, creates = write(1, ttl=1, index=1), cas | {"from": 0, "create_if_not_exists": True}
        self.expect(True, [in_turn(first, creates, ryw_read(1, index=3)), in_turn(first, creates, ryw_read(2, index=3)),
                           in_turn(first, cas | {"from": 1}, {"f": "ryw_read", "index": 3})])

    def test_an_unanswered_txn_may_fail_on_a_value_that_has_not_expired_yet(self):
        for step, result in (["append", "x", 2], [2]), (["add", "x", 2], 2):
            start = write("a", ttl=1, index=1), txn(step, ["w", "y", 3], outcome="indeterminate", index=3)
            self.expect(True, [in_turn(*start, ryw_read("a", index=3), {"f": "ryw_read", "key": "y", "index": 3}),
                               in_turn(*start, ryw_read(result, index=3), ryw_read(3, key="y", index=3))])

    def test_a_scan_or_watch_cannot_show_a_write_that_began_after_the_reply(self):
        listings = [{"f": "scan", "items": [{"key": "x", "value": 2}]}, {"f": "scan", "items": [{"key": "x"}]},
                    {"f": "scan", "count": 1},
                    {"f": "changes", "since": 0, "changes": [{"index": 2, "kind": "write", "key": "x", "value": 2}]}]
        self.expect(True, [in_turn(op | {"index": 2, "returned": 10}, write(2, index=2)) for op in listings])
        self.expect(False, [in_turn(op | {"index": 2}, write(2, index=2)) for op in listings])

    def test_two_equal_unanswered_writes_explain_two_changes(self):
        def watch(count):
            changes = [{"index": i + 1, "kind": "write", "key": "x", "value": 1} for i in range(count)]
            return {"f": "changes", "since": 0, "index": count, "changes": changes}

        self.expect(True, [in_turn(timed_out(1), watch(1)), in_turn(timed_out(1), timed_out(1), watch(2))])
        self.expect(False, [in_turn(timed_out(1), watch(2))])

    def test_an_add_that_began_at_zero_keeps_the_ttl_only_if_the_key_held_zero(self):
        add = txn(["add", "x", 1, 1], index=3)
        watch = {"f": "changes", "since": 3, "index": 4, "changes": [{"index": 4, "kind": "expire", "key": "x"}]}
        self.expect(True, [in_turn(write(0, ttl=5, index=1), add, watch)])
        self.expect(False, [in_turn(write(7, ttl=5, index=1), add, watch)])

    def test_an_unanswered_update_with_an_index_takes_effect_only_if_its_conditions_hold(self):
        unanswered = {"outcome": "indeterminate", "index": 5}
        first, again, brief = write(1, index=2), write(1, index=3), write(1, index=2, ttl=1)
        rows = [  # the first operations, the condition, and whether the update may take effect, and may not
            ([first], 2, True, False), ([first], 1, False, True), ([first], 0, False, True),
            ([first, again], 3, True, False), ([first, again], 2, False, True),
            ([txn(["w", "x", 1], index=2)], 2, True, False),
            ([first, {"f": "cas", "from": 0, "value": 3} | unanswered | {"index": 3}], 2, True, False),
            ([brief], 0, True, True), ([first, timed_out(1)], 2, True, True), ([first, timed_out(1)], 4, True, True),
        ]
        for before, condition, may_hold, may_fail in rows:
            for update, result in [(write(2, if_index=condition), {"value": 2}),
                                   (txn(["if_index", "x", condition], ["w", "x", 2]), {"value": 2}),
                                   ({"f": "delete", "if_index": condition}, {})]:
                with self.subTest(before=before, update=update):
                    start, read = [*before, update | unanswered], {"f": "read", "index": 5}
                    histories = [in_turn(*start, read | result), in_turn(*start, read | {"value": 1})]
                    self.assertEqual(self.passes(histories), [may_hold, may_fail])

    def test_a_key_that_is_written_and_appended_to_is_checked_without_indexes(self):
        def append(element, **fields):
            return txn(["append", "x", element], **fields)

        def history(updates, value):
            read = {"f": "ryw_read"} | ({} if value is None else {"value": value})
            return in_turn(*({"session": 1} | op for op in [*updates, read]))

        rows = [  # the updates, the values that their session may then read, and values that it may not
            ([write([1]), append(2)], [[1, 2]], [[1], [], None, [1, 9], 9]),
            ([append(1), write([2])], [[2]], [[1], None]),
            ([append(1), write([]), append(2)], [[2]], [[1], []]),
            ([append(1), write([])], [[]], [[1]]),
            ([append(1), {"f": "delete"}], [[], None], [[1]]),
            ([append(1), append(2), write([1])], [[1]], [[1, 2]]),
            ([write([1]), append(2, session=2)], [[1], [1, 2]], [None]),
            ([write([1]), append(2, outcome="indeterminate")], [[1], [1, 2]], [None]),
            ([write([1]), append(2), append(3, outcome="failed")], [[1, 2]], [[1, 2, 3]]),
            ([write([1]), {"f": "delete"}, append(2, outcome="failed")], [[], None], [[1], [2]]),
        ]
        for updates, right, wrong in rows:
            with self.subTest(updates):
                self.assertEqual(self.passes([history(updates, value) for value in right + wrong]),
                                 [True] * len(right) + [False] * len(wrong))

    def test_a_violation_is_drawn_although_its_times_are_far_apart(self):
        late = {"invoked": 3 * 10**18, "returned": 3 * 10**18 + 500}
        self.expect(False, [in_turn(write(1, index=1), write(2, index=2, returned=late["invoked"] - 1),
                                    ryw_read(1, index=2, **late))])

    def test_an_operation_that_changed_nothing_may_name_the_index_that_it_saw(self):
        refused = {"outcome": "failed", "observed": True}
        unchanged = [txn(["r", "x", 1]), txn(["if_index", "x", 7], ["r", "x", 1]), txn(["delete", "y"]),
                     txn(["set_ttl", "y", 5]), {"f": "cas", "from": 0, "value": 1, **refused},
                     {"f": "delete", "key": "y", **refused}, {"f": "delete", "if_index": 3, **refused},
                     write(2, if_index=0, **refused), write(2, **refused)]
        first = write(1, index=7, session=1)
        self.expect(True, [in_turn(first, op | {"index": index, "session": 1}, ryw_read(1, index=index, session=1))
                           for op in unchanged for index in (7, 8)])
        changed = [write(2), txn(["w", "y", 2]), txn(["delete", "x", 1]), {"f": "cas", "from": 1, "value": 2}]
        self.expect(False, [in_turn(first, op | {"index": 7}) for op in changed])
        self.expect(False, [in_turn(first, op | {"index": 6}) for op in unchanged[:6]])


if __name__ == "__main__":
    unittest.main()
