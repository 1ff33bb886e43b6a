#!/usr/bin/env python3
"""Inserts, copies and deletes writes in templates and recorded sessions. No read may silently lose its write's index."""
import copy
import json
import os
import random
import re
import subprocess
import sys
import unittest

from harness_case import HarnessCase
from rig.pages import TOP
from rig.programs import CLIENT, ENVIRONMENT, HARNESS, NODE, run
from rig.terminal import Terminal

SEED = int(os.environ.get("SEED", "1"))
EDITS_OF_EACH_KIND = 2
TEMPLATES = "ryw", "partition", "exchanges", "checked"
SESSIONS = {
    "redirect": "write x old; hold n3; write x new; use n3; get x",
    "wait": "write x 1; write y 1; hold n2 --until-read; write x 2; use n2; get x; write y 2; get y; get x",
}
BARE = "inserted"  # the value of a write that the user has added without its reply
WITHOUT_SPACES = f"""
import functools, json, sys
json.dumps = functools.partial(json.dumps, separators=(",", ":"))
sys.path.insert(0, {str(TOP / "examples/ryw_nodes")!r})
from virtual_clock import VirtualClock
VirtualClock().run()
"""


def parse(text):
    return [json.loads(line) for line in text.splitlines() if line]


def body(line):
    return line.get("body", {})


def places(lines, kind):
    return [i for i, line in enumerate(lines) if body(line).get("type") == kind]


def end_of_exchange(lines, at):
    return at + 1 + (at + 1 < len(lines) and lines[at + 1].get("dest") == lines[at]["src"])


def insert(lines, at, _rng):
    lines.insert(at, {"src": "c9", "dest": lines[at]["dest"],
                      "body": {"type": "write", "msg_id": 900, "key": "other", "value": BARE}})
    lines.insert(at + 1, {"advance_ms": 100})


def insert_and_renumber(lines, at, rng):
    """The user forgets to renumber the replies."""
    write = copy.deepcopy(lines[at])
    write["body"].pop("once", None)
    write["body"].update(key=rng.choice(["other", body(write)["key"]]), value=BARE)
    for line in lines[at:]:
        if line.get("src") == write["src"] and "msg_id" in body(line):
            line["body"]["msg_id"] += 1
    lines.insert(at, write)


def duplicate(lines, at, rng):
    """Copies the write alone, or with all lines up to its read."""
    last = rng.choice([at, *[i for i in places(lines, "ryw_read") if i > at][:1]])
    end = end_of_exchange(lines, last)
    block = copy.deepcopy(lines[at:end])
    for line in block:
        body(line).pop("once", None)
        for name in body(line).keys() & {"msg_id", "in_reply_to"}:
            line["body"][name] += 100
        if "value" in body(line):
            line["body"]["value"] = f"another {line['body']['value']}"
    lines[end:end] = block


def delete(lines, at, rng):
    del lines[at:rng.choice([at + 1, end_of_exchange(lines, at)])]


def untied_reads(lines):
    """Yields the reads that do not send the index of their client's last write of the key, or a later one."""
    for at in places(lines, "ryw_read"):
        read, client = body(lines[at]), lines[at]["src"]
        writes = [body(lines[i]) for i in places(lines[:at], "write") if lines[i]["src"] == client]
        writes = [write for write in writes if write["key"] == read["key"] and write["value"] != BARE]
        if not writes or "last_write_index" not in read:
            continue
        replies = [lines[i] for i in places(lines[:at], "write_ok")]
        indexes = [body(line)["commit_index"] for line in replies]
        own = [(line["dest"], body(line)["in_reply_to"]) for line in replies].index((client, writes[-1]["msg_id"]))
        sent = read["last_write_index"]
        if isinstance(sent, str):
            is_tied = indexes.index(sent) >= own
        else:
            is_tied = max(sent, read["session"]["index"]) >= indexes[own]
        if not is_tied:
            yield read


class EditedSessions(HarnessCase):
    def record(self, commands, file):
        return run(CLIENT, "--replayable", "--node", NODE, "--timeout-ms=60000", "-c", f"record {file}; {commands}",
                   cwd=self.folder).stdout

    def update(self, files):
        """Returns the output, and the new lines of each file."""
        folder = self.folder / "edited"
        folder.mkdir()
        for name, lines in files.items():
            (folder / f"{name}.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
        said = subprocess.run([HARNESS, "replay", "--node", NODE, "--update", "--fail-on-warning", "edited"],
                              cwd=self.folder, env=ENVIRONMENT, capture_output=True, text=True, check=False).stdout
        return said, {name: parse((folder / f"{name}.jsonl").read_text()) for name in files}

    def test_an_update_keeps_each_read_tied_to_its_write_or_says_why_it_refuses(self):
        originals = {}
        for name in TEMPLATES:
            self.harness(0, "new", name, "--template", name)
            originals[name] = parse((self.folder / f"{name}.jsonl").read_text())
        for name, commands in SESSIONS.items():
            self.record(commands, name)
            originals[f"captures_{name}"] = parse((self.folder / name).read_text())
            originals[f"numbers_{name}"] = parse(self.record(commands, "/dev/stdout"))
        files = {}
        for name, original in originals.items():
            for edit in insert, insert_and_renumber, duplicate, delete:
                rng = random.Random(f"{SEED} {name} {edit.__name__}")
                for at in rng.sample(places(original, "write"), EDITS_OF_EACH_KIND):
                    lines = files[f"{name}_{edit.__name__}_{at}"] = copy.deepcopy(original)
                    edit(lines, at, rng)
        said, updated = self.update(files)
        passed = re.findall(r"^ok +edited/(\w+)", said, re.MULTILINE)
        for name, lines in updated.items():
            with self.subTest(name):
                if name in passed:
                    self.assertEqual(list(untied_reads(lines)), [], lines)
                else:
                    self.assertEqual(lines, files[name], said)
                    report = said.split(f"FAILED  edited/{name}.jsonl")[1].split("\nFAILED  ")[0]
                    self.assertRegex(report, r":\d+: (warning: |\$\w+ has no value)|Other lines depend on line")
                    self.assertNotRegex(name, r"^(captures_.*|ryw)_insert_\d", said)
        self.assertIn("under a new name", said)

    def test_a_recording_captures_only_what_later_requests_use(self):
        self.record("write x 1; use n2; get x; write x 2", "t.jsonl")
        lines = parse(self.file.read_text())
        first, second = (body(lines[i]) for i in places(lines, "write_ok"))
        read = body(lines[places(lines, "ryw_read")[-1]])
        self.assertEqual([first["commit_index"], read["last_write_index"]], ["$index_1"] * 2)
        self.assertRegex(first["session"], r"^\$session_")
        self.assertEqual(read["session"], first["session"])
        self.assertIsInstance(second["commit_index"], int)
        once = body(lines[places(lines, "write")[0]])["once"]
        self.assertEqual([once["client"], once["key"]], ["$client_1", "$client_key_1"])
        self.harness(0, "replay", "--match=bytes", "--fail-on-warning", "t")

    def test_a_recording_captures_the_index_of_the_write_although_a_status_repeats_that_index(self):
        self.record("write x 1; status; use n2; get x", "t.jsonl")
        lines = parse(self.file.read_text())
        self.assertEqual([body(line)["type"] for line in lines if "$index_1" in body(line).values()], ["write_ok", "ryw_read"])

    def test_a_recording_of_a_node_that_prints_no_spaces_passes_byte_for_byte(self):
        (self.folder / "node.py").write_text(WITHOUT_SPACES)
        node = f"--node='{sys.executable}' -B -S node.py"
        run(CLIENT, "--replayable", node, "--timeout-ms=60000", "-c", f"record t.jsonl; {SESSIONS['redirect']}", cwd=self.folder)
        self.assertIn('"type":"ryw_read_ok"', self.file.read_text())
        self.harness(0, "replay", node, "--match=bytes", "--fail-on-warning", "t")

    def test_a_node_without_the_virtual_clock_is_shown_another_way_to_record(self):
        def failure(node):
            return run(CLIENT, "--replayable", "--node", node, "-c", "write x 1", status=3).stderr

        self.assertRegex(failure(TOP / "examples/ryw_nodes/right.py"), "Leave it out: `record` works with any node")
        self.assertNotIn("record", failure("/no/such/node"))

    def test_an_interrupted_recording_keeps_its_numbers(self):
        with Terminal([CLIENT, "--replayable", "--node", NODE, "--timeout-ms=60000"], cwd=self.folder,
                      env={**ENVIRONMENT, "HOME": str(self.folder), "TMPDIR": str(self.folder)}) as terminal:
            terminal.until(r"@\d+> ")
            terminal.press("write x 1\nget x\nrecord t.jsonl\n")
            terminal.until("is recorded")
            terminal.process.kill()
        self.assertNotIn("$", self.file.read_text())
        self.harness(0, "replay", "--fail-on-warning", "t")


if __name__ == "__main__":
    unittest.main()
