#!/usr/bin/env python3
"""Edits the project's own transcripts, and checks that an update changes the outcome of no other request."""
import json
import os
import pathlib
import random
import unittest

from harness_case import HarnessCase

SEED = int(os.environ.get("SEED", "1"))
CLIENT = "c999"


def parsed(line):
    return json.loads(line) if line.strip() else {}


def meaning(lines):
    """Leaves out the inserted exchange, and the numbers that nodes give their replies."""
    kept = [line for line in map(parsed, lines) if CLIENT not in (line.get("src"), line.get("dest"))]
    for line in kept:
        if isinstance(line.get("body"), dict) and line.get("dest", "").startswith("c"):
            line["body"].pop("msg_id", None)
    return kept


def harmless_places(lines):
    """Yields the requests of clients that are answered in the next line, so that their node runs and is ready."""
    steps = [*map(parsed, lines), {}]
    for i, step in enumerate(steps[:-1]):
        is_answered = step.get("src", "").startswith("c") and steps[i + 1].get("dest") == step["src"]
        if is_answered and "retry_ms" not in steps[i - 1]:
            yield i


class EditedTestdata(HarnessCase):
    def update_keeps(self, originals):
        self.harness(0, "replay", "--update", "--fail-on-warning", ".")
        for file, lines in originals.items():
            with self.subTest(file.name):
                self.assertEqual(meaning(file.read_text().split("\n")), meaning(lines))

    def test_inserting_and_deleting_an_echo_changes_no_other_outcome(self):
        originals = {}
        for source in sorted(pathlib.Path("testdata").glob("*/*.jsonl")):
            lines = source.read_text().split("\n")
            # A node counts an echo before its init as a rejected message.
            has_init = any(line.startswith('{"start"') and '"init": false' not in line for line in lines)
            if not has_init or source.parent.name == "bad_input":
                continue
            places = list(harmless_places(lines))
            if not places:
                continue
            at = random.Random(f"{SEED} {source}").choice(places)
            echo = {"src": CLIENT, "dest": parsed(lines[at])["dest"], "body": {"type": "echo", "msg_id": 1, "echo": 1}}
            file = self.folder / f"{source.parent.name}_{source.name}"
            file.write_text("\n".join([*lines[:at], json.dumps(echo), *lines[at:]]))
            originals[file] = lines
        self.assertGreater(len(originals), 200)
        self.update_keeps(originals)
        for file in originals:
            lines = file.read_text().split("\n")
            file.write_text("\n".join(line for line in lines if parsed(line).get("src") != CLIENT))
        self.update_keeps(originals)


if __name__ == "__main__":
    unittest.main()
