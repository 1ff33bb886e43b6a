"""Checks that `harness check` passes only the histories that it has judged."""
import json
import unittest

from harness_case import HarnessCase

WRITE = {"f": "write", "key": "b", "value": 1}
READ = {"f": "ryw_read", "key": "b", "value": 1}


class Unknown(HarnessCase):
    def check(self, status, operations, *flags):
        """The operations follow one another, 100 units of time apart."""
        history = [{"session": 1, "outcome": "ok", "invoked": 100 * i, "returned": 100 * i + 10} | op
                   for i, op in enumerate(operations)]
        (self.folder / "history").write_text("".join(json.dumps(op) + "\n" for op in history))
        return self.harness(status, "check", "history", *flags)

    def test_a_history_in_which_nothing_saw_data_is_unknown(self):
        refused = {"f": "ryw_read", "key": "b", "outcome": "failed"}
        for operations in ([WRITE], [WRITE, refused], [refused], [{"f": "txn", "txn": [["w", "b", 1]]}],
                           [WRITE | {"if_index": 0, "outcome": "failed"}]):
            self.assertIn("unknown: there was nothing to judge", self.check(1, operations))

    def test_an_update_that_saw_data_is_enough(self):
        cas = {"f": "cas", "key": "b", "from": 1, "value": 2}
        for op in (cas, cas | {"from": 0, "value": 1, "outcome": "failed", "observed": True},
                   {"f": "txn", "txn": [["r", "b", 1]]}, {"f": "delete", "key": "b"},
                   WRITE | {"if_index": 0, "outcome": "failed", "observed": True}):
            self.check(0, [WRITE, op])

    def test_a_history_to_which_no_chosen_check_applies_is_unknown(self):
        for checks in "lists", "witness", "indexes":
            self.assertIn("unknown: no check has run", self.check(1, [WRITE, READ], f"--checks={checks}"))

    def test_a_listing_needs_the_indexes_of_the_updates_in_its_range(self):
        for listing in {"f": "scan", "items": []}, {"f": "changes", "since": 0, "changes": []}:
            listing |= {"index": 5}
            self.assertRegex(self.check(1, [WRITE, listing | {"prefix": "b"}]), "unknown: #1 .* #0 .* has no log index")
            self.check(0, [WRITE, listing | {"prefix": "b"}], "--checks=values,search")
            self.check(0, [listing | {"prefix": "b"}, WRITE])
            for prefix in "a", "c":
                self.check(0, [WRITE, listing | {"prefix": prefix}])

    def test_a_staleness_bound_needs_the_indexes_of_the_updates_that_it_demands(self):
        self.assertIn("has no log index", self.check(1, [WRITE, READ | {"max_staleness": 89}]))
        self.check(0, [WRITE, READ | {"max_staleness": 90}])
        self.check(0, [WRITE | {"index": 1}, READ | {"max_staleness": 89}])
        self.check(0, [WRITE, {"f": "ryw_read", "key": "other", "max_staleness": 0}])

    def test_a_watcher_of_many_keys_is_told_of_its_gap(self):
        writes = [{"f": "write", "key": f"k{i}", "value": i, "index": i} for i in range(1, 21)]
        watch = {"f": "changes", "session": 2, "prefix": "k", "since": 6, "index": 8}
        told = [{"index": i, "kind": "write", "key": f"k{i}", "value": i} for i in (7, 8)]
        self.check(0, [*writes, watch | {"changes": told}])
        for change in told:
            self.assertIn("has a gap", self.check(1, [*writes, watch | {"changes": [change]}]))


if __name__ == "__main__":
    unittest.main()
