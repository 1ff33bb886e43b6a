#!/usr/bin/env python3
"""How results become tables, and how these get into the pages."""
import contextlib
import io
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

sys.dont_write_bytecode = True
sys.path.insert(0, "bench/compare")
import compare
from report import Report

RUN = {"machine": "a laptop", "versions": {"Tidemark": "1.0"}, "rounds": 3, "seconds": 1.25, "node_flags": []}
CONDITIONS = "a laptop; Tidemark 1.0; `--rounds 3 --seconds 1.25`."


def marked(mark: str, *paragraphs: str) -> str:
    return "\n\n".join([f"<!-- compare {mark} -->", *paragraphs, "<!-- end -->\n"])


class Pages(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "inner").mkdir()
        self.outer, self.inner = self.folder / "page.md", self.folder / "inner/page.md"
        self.stdout = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.stderr = self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    def publish(self, outer: str, inner: str) -> None:
        self.outer.write_text(outer)
        self.inner.write_text(inner)
        report = Report("totals", {"x.svg": "<svg/>"}, parts={"details": "inputs"})
        with (mock.patch.dict(compare.SCENARIOS, x=compare.Scenario(mock.Mock(), lambda _: report, "")),
              mock.patch.object(sys, "argv", ["compare", f"--page={self.outer}", f"--page={self.inner}"])):
            compare.publish("x", {"run": RUN, "results": []}, compare.arguments())

    def test_one_run_updates_two_pages_and_each_names_the_machine(self) -> None:
        self.publish(marked("x", "old"), marked("x details", "old") + marked("y", "kept"))
        self.assertEqual(self.outer.read_text(),
                         marked("x", "![A chart of the table below](images/x.svg)", "totals", CONDITIONS))
        self.assertEqual(self.inner.read_text(), marked("x details", "inputs", CONDITIONS) + marked("y", "kept"))
        self.assertEqual(self.stdout.getvalue(), f"### x\n\ntotals\n\ninputs\n\n{CONDITIONS}\n\n")
        self.assertEqual(self.stderr.getvalue(), "")

    def test_all_pages_share_the_images_beside_the_first(self) -> None:
        self.publish("", marked("x"))
        self.assertIn("(../images/x.svg)", self.inner.read_text())
        self.assertEqual(list(self.folder.rglob("*.svg")), [self.folder / "images/x.svg"])

    def test_a_table_without_a_place_is_named(self) -> None:
        self.publish(marked("x"), "")
        self.assertEqual(self.stderr.getvalue(), "compare: no --page has the mark <!-- compare x details -->\n")


if __name__ == "__main__":
    unittest.main()
