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


class Tables(unittest.TestCase):
    def test_sizes_round_measurements_but_neither_counts_nor_parameters(self) -> None:
        report = compare.SCENARIOS["sizes"].report([
            {"keys": keys, "rate": 1234, "errors": 1234} for keys in (256, 1024)])
        self.assertIn("| 256 keys | 1,024 keys |", report.text)
        self.assertIn("| writes per second | 1,200 | 1,200 |", report.text)
        self.assertIn("| 1,234 | 1,234 |", report.parts["details"])

    def test_applications_keep_counts_exact_and_restarts_apart(self) -> None:
        def sides(**fields: float) -> list[object]:
            return [("Tidemark", [{"cost": 328, **fields}]), ("peer", [{"cost": 251, **fields}])]

        report = compare.SCENARIOS["applications"].report([
            {"title": "view", "rounds": sides(requests=1.02, writes=0)},
            {"title": "bytes", "exact": True, "rounds": sides()},
            {"title": "import", "table": "restarts", "rounds": sides()[:1]}])
        self.assertEqual(report.text.splitlines()[2:], ["| view | 330 | 250 | **1.3** | peer | 1.02 vs 1.02 | 0 vs 0 |",
                                                        "| bytes | 328 | 251 | **1.3** | peer | - | - |"])
        self.assertEqual(report.parts["restarts"].splitlines()[2:], ["| import | 330 | - | - |"])

    def test_even_one_stale_read_is_shown_beside_its_latency(self) -> None:
        rounds = [(name, [{"read_p50_ms": 0.186, "stale": stale, "checked": 10_000}])
                  for name, stale in [("Tidemark, session token", 0), ("etcd, serializable", 1)]]
        report = compare.SCENARIOS["distance"].report([{"round_trip_ms": 50, "rounds": rounds}])
        self.assertEqual(report.text.splitlines()[2:], ["| Tidemark, session token | 0.19 ms |",
                                                        "| etcd, serializable | 0.19 ms (0.010 % stale) |"])


if __name__ == "__main__":
    unittest.main()
