#!/usr/bin/env python3
"""Gives a flag for an output the first of several inputs, as `--report *.jsonl` does."""
import unittest

from harness_case import HarnessCase
from rig.programs import NODE


class ReportPaths(HarnessCase):
    def setUp(self):
        super().setUp()
        self.harness(0, "new", "t")

    def test_no_report_replaces_a_file_that_is_named_like_an_input(self):
        commands = [("replay", "--report", "t.jsonl"), ("replay", "--junit", "t.jsonl"), ("check", "--report", "t.jsonl"),
                    ("report", "--out", "t.jsonl"), ("run", "--junit", f"--bin={NODE}")]
        for command, flag, rest in commands:
            for name in "first.jsonl", "first.edn", "first.history":
                with self.subTest(command=command, flag=flag, name=name):
                    (self.folder / name).write_text("the user's")
                    said = self.harness(2, command, flag, name, rest) + self.errors
                    self.assertIn(f"writing {name} would destroy a file that is named like", " ".join(said.split()))
                    self.assertEqual((self.folder / name).read_text(), "the user's")

    def test_a_report_replaces_an_earlier_report_and_may_have_any_new_name(self):
        for name in "out.xml", "out.xml", "out", "out", "new.jsonl":
            self.harness(0, "replay", "--junit", name, "t.jsonl")
            self.assertIn("<testsuite", (self.folder / name).read_text())


if __name__ == "__main__":
    unittest.main()
