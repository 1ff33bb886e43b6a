#!/usr/bin/env python3
"""Lets the harness write its output files to stdout, and read them from stdin."""
import json
import os
import pathlib
import subprocess
import tempfile
import unittest
import xml.dom.minidom

HARNESS = os.path.abspath(os.environ.get("HARNESS_PROGRAM", "harness/harness"))
NODE = os.path.abspath(os.environ.get("NODE_PROGRAM", "node/node"))
SIMULATE = "simulate", "--seed=1", "--seeds=1", "--sim-seconds=1"


class Streams(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def harness(self, *words, given=""):
        """Returns what was appended to stdout, which is a file."""
        file = self.dir / "stdout"
        file.write_text("old\n")
        with file.open("a") as stdout:
            subprocess.run([HARNESS, *words], input=given.encode(), stdout=stdout, cwd=self.dir, check=True)
        self.assertEqual(file.read_text()[:4], "old\n")
        return file.read_text()[4:]

    def test_a_history_goes_from_simulate_to_check(self):
        history = self.harness(*SIMULATE, "--history", "/dev/stdout")
        self.assertRegex(self.harness("check", "-", given=history), r"^ok +- +[1-9]\d* operations")

    def test_a_transcript_goes_from_simulate_to_report(self):
        transcript = self.harness(*SIMULATE, "--transcript", "-")
        self.assertGreater(len([json.loads(line) for line in transcript.splitlines()]), 10)
        self.assertTrue(self.harness("report", "-", "--out", "-", given=transcript).rstrip().endswith("</html>"))

    def test_junit_has_no_summary_in_it(self):
        self.harness("new", "first")
        results = xml.dom.minidom.parseString(self.harness("replay", "--node", NODE, "--junit", "-", "first.jsonl"))
        self.assertEqual(len(results.getElementsByTagName("testcase")), 1)


if __name__ == "__main__":
    unittest.main()
