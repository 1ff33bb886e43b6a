#!/usr/bin/env python3
"""Checks the promises of docs/golden.md with random files, edits, nodes and bugs. SEED and SIZE choose other cases.

The prompt picks the seed of its nodes itself, so a failure prints the transcript.
"""
import copy
import itertools
import json
import os
import random
import re
import shutil
import subprocess
import sys
import unittest

from harness_case import HarnessCase
from rig.pages import TOP
from rig.programs import CLIENT, ENVIRONMENT, HARNESS, NODE

SEED = int(os.environ.get("SEED", "1"))
SIZE = int(os.environ.get("SIZE", "3"))  # how many files
FILTER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "filtered_node.py")
NODES = list(itertools.product([NODE, "plain"], ["spaced", "compact"]))
TEMPLATES = "exchanges", "checked", "ryw", "partition", "one-node", "peers"  # the first two fit any node
BUGS = "no_reply", "error", "no_index", "other_value", "crash"
STRICT = "--fail-on-warning"


def parse(text):
    return [json.loads(line) for line in text.splitlines() if line]


def shuffled_cycle(rng, items):
    while True:
        yield from rng.sample(items, len(items))


def command(node, change="none", request=0):
    if (*node, change) == (NODE, "spaced", "none"):
        return NODE
    return f"'{sys.executable}' -B -S '{FILTER}' '{node[0]}' {node[1]} {change} {request}"


def session(rng, is_plain):
    """Returns commands for the prompt. Each fault meets a write, so that no fault checks nothing."""
    values = itertools.count(1)
    commands = []
    for _ in range(rng.randint(1, 3)):
        key, follower = rng.choice("xy"), rng.choice(["n2", "n3"])
        write = f"write {key} v{next(values)}"
        if not is_plain:
            write += rng.choice(["", "", " --ttl 1m"])
            commands += rng.choice([[], ["keys"], ["increment n"], ["status"], ["mget x y"]])
        fault = rng.choice(["", "", f"hold {follower}", f"hold {follower} --until-read", f"partition {follower}"])
        reader = "n1" if fault.startswith("partition") else follower
        commands += ["use n1", fault, write, f"use {reader}", f"get {key}", "heal" if fault else ""]
    return "; ".join(filter(None, commands))


# --- Edits. Each changes the lines of a transcript, which are JSON objects. ---

def body(line):
    return line.get("body", {})


def requests(lines, *kinds):
    return [i for i, line in enumerate(lines) if line.get("src") == "c1" and body(line)["type"] in kinds]


def exchange(lines, at):
    """Returns the positions of a request and of its expected line, if it has one."""
    for i in range(at + 1, len(lines)):
        if lines[i].get("dest") == "c1" and body(lines[i]).get("in_reply_to") == body(lines[at]).get("msg_id"):
            return [at, i]
        if lines[i].get("src") == "c1" and "msg_id" not in body(lines[at]):
            break
    return [at]


def any_exchange(lines, rng):
    return exchange(lines, rng.choice(requests(lines, "write", "ryw_read", "read", "echo") or [len(lines) - 2]))


def copied(lines, places):
    block = [copy.deepcopy(lines[i]) for i in places]
    for fields in map(body, block):
        fields.pop("once", None)
        for name in fields.keys() & {"msg_id", "in_reply_to"}:
            fields[name] += 1000
    return block


def no_edit(_lines, _rng):
    pass


def insert(lines, rng):
    at = any_exchange(lines, rng)[0]
    node = lines[at]["dest"]
    lines[at:at] = [{"src": "c9", "dest": node, "body": {"type": "write", "msg_id": 1, "key": "z", "value": 1}},
                    {"src": node, "dest": "c9", "body": {"type": "write_ok", "in_reply_to": 1}}]


def duplicate(lines, rng):
    places = any_exchange(lines, rng)
    lines[places[-1] + 1:places[-1] + 1] = copied(lines, places)


def delete(lines, rng):
    for i in reversed(any_exchange(lines, rng)):
        del lines[i]


def delete_read(lines, rng):
    reads = [at for at in requests(lines, "ryw_read") if body(lines[at])["key"]]
    for i in reversed(exchange(lines, rng.choice(reads)) if reads else []):
        del lines[i]


def rename_once(lines, rng):
    captures = [(fields, name) for fields in map(body, lines) for name in fields if str(fields[name]).startswith("$")]
    if captures:
        fields, name = rng.choice(captures)
        fields[name] += "x"


def change_value(lines, rng):
    values = [fields for fields in map(body, lines) if "value" in fields]
    if values:
        rng.choice(values)["value"] = "edited"


def add_fault(lines, rng):
    node = rng.choice(["n1", "n2"])
    fault = rng.choice([{"partition": [[node]]}, {"hold_entries": node}, {"kill": node}])
    lines.insert(any_exchange(lines, rng)[0], fault)


EDITS = no_edit, insert, duplicate, delete, delete_read, rename_once, change_value, add_fault


class PromiseCase(HarnessCase):
    clock = ()

    def start(self, *words):
        return subprocess.run(words, cwd=self.folder, capture_output=True, text=True, check=False,
                              env={**ENVIRONMENT, "EXAMPLE_NODES": str(TOP / "examples/ryw_nodes")})

    def replay(self, node, *flags):
        return self.start(HARNESS, "replay", "--node", node, *self.clock, *flags, self.file.name)

    def expect(self, holds, promise, done):
        self.assertTrue(holds, f"{promise}\n{done.args}\nexit {done.returncode}: {done.stdout}{done.stderr}\n"
                               f"{self.file.read_text()}")

    def succeeds(self, promise, done):
        self.expect(done.returncode == 0, promise, done)

    def write(self, lines):
        self.file.write_text("".join(json.dumps(line) + "\n" for line in lines))

    def is_readable(self):
        return self.replay("/no/such/node").returncode != 2

    def new(self, template):
        self.file.unlink(missing_ok=True)
        self.harness(0, "new", "t", "--template", template)

    def record(self, node, commands):
        self.file.unlink(missing_ok=True)
        done = self.start(CLIENT, "--replayable", "--node", command(node), "--timeout-ms=60000",
                          "-c", f"record {self.file.name}; {commands}")
        self.succeeds("the session works", done)

    def merge(self, node, commands):
        self.record(node, commands)
        # The ids of retries belong to the recorded cluster, and a new cluster would refuse the writes.
        lines = parse(self.file.read_text())
        for line in lines:
            body(line).pop("once", None)
        self.write(lines)
        self.succeeds("the run is prepared", self.replay(command(node), "--update", "--accept-weaker"))
        shutil.rmtree(self.folder / "run", ignore_errors=True)
        self.succeeds("the run works", self.replay(f"'{HARNESS}' record --out run/ -- {command(node)}"))
        merged = self.start(HARNESS, "merge", "--golden", "--clock=virtual", "--repeat=1", "--node", command(node),
                            "run/")
        if "has lost a wait or a redirect" not in merged.stderr:  # the transcript is printed even then
            self.succeeds("the merge works", merged)
        self.file.write_text(merged.stdout)

    def check_fresh_file(self, node, match):
        text = self.file.read_text()
        self.succeeds("a fresh file passes", self.replay(command(node), STRICT, match))
        # A recording has no patterns in compact replies, so such a status stays closed.
        if '"type": "status_ok"' in text:
            self.succeeds("the next release passes", self.replay(command(node, "next_release"), STRICT, match))
        update = self.replay(command(node), "--update", STRICT)
        self.succeeds("a passing file can be updated", update)
        self.expect(parse(self.file.read_text()) == parse(text), "that update changes no meaning", update)

    def check_update(self, node, *flags, culprits=()):
        """`culprits` are the numbers of the lines whose request may get a wrong reply."""
        text = self.file.read_text()
        update = self.replay(node, "--update", *flags)
        if update.returncode == 0:
            updated = self.file.read_text()
            self.succeeds("an updated file passes", self.replay(node, *flags))
            if updated != text:
                again = self.replay(node, "--update", *flags)
                self.expect((again.returncode, self.file.read_text()) == (0, updated), "an update is final", again)
            return update
        self.expect(self.file.read_text() == text, "a failed update leaves the file as it is", update)
        self.expect(update.returncode == (1 if self.is_readable() else 2), "the status tells the cause", update)
        self.expect("different answers" not in update.stdout, "replies that repeat are not said to vary", update)
        named = {int(number) for number in re.findall(r"(?:jsonl:|line )(\d+)", update.stdout)}
        self.expect(not culprits or named & set(culprits), f"a request of the lines {culprits} is named", update)
        return update

    def check_review(self, node):
        if self.replay(node).returncode == 1:
            review = self.start(HARNESS, "review", "--accept", self.file.name)
            self.expect(self.is_readable(), "a reviewed file can be read", review)


class VirtualClock(PromiseCase):
    def check_trial(self, rng, node, lines, edit, bug):
        edit(lines, rng)
        targets = requests(lines, "ryw_read" if bug == "other_value" else "write")
        request = body(lines[rng.choice(targets)]).get("msg_id", 0) if targets else 0
        # After an edit, something else may fail first. The history checker names operations instead of lines.
        is_only_cause = bug != "none" and edit is no_edit and request
        culprits = [at + 1 for at in targets if is_only_cause and body(lines[at])["msg_id"] == request]
        self.write(lines)
        flags = [STRICT] if edit is delete_read else rng.choice([[], [STRICT]])
        update = self.check_update(command(node, bug, request), *flags, culprits=culprits)
        if edit is delete_read and bug == "none":
            self.expect("used nowhere else" not in update.stdout, "a read can be deleted", update)
        if update.returncode == 1:
            self.check_review(command(node, bug, request))

    def test_each_template_passes_byte_for_byte_and_can_be_updated(self):
        for template in TEMPLATES:
            with self.subTest(template):
                self.new(template)
                self.check_fresh_file(NODES[0], "--match=bytes")

    def test_an_update_leaves_the_merged_run_of_a_compact_node_as_it_is(self):
        node = "plain", "compact"
        self.merge(node, "write x 1; use n2; get x")
        text = self.file.read_text()
        self.succeeds("the update works", self.replay(command(node), "--update", STRICT))
        self.assertEqual(self.file.read_text(), text)

    def test_the_promises_hold_for_random_files_edits_nodes_and_bugs(self):
        deck = random.Random(SEED)
        nodes = shuffled_cycle(deck, NODES)
        sources = shuffled_cycle(deck, ["record", "record", "merge", "new"])
        edits = shuffled_cycle(deck, EDITS)
        bugs = shuffled_cycle(deck, BUGS)
        for number, source, node in zip(range(SIZE), sources, nodes):
            rng = random.Random(f"{SEED} {number}")
            trials = (next(edits), rng.choice(["none", "none", *rng.sample(BUGS, 1)])), (no_edit, next(bugs))
            with self.subTest(seed=SEED, number=number, source=source, node=node):
                if source == "new":
                    self.new(rng.choice(TEMPLATES if node[0] == NODE else TEMPLATES[:2]))
                else:
                    getattr(self, source)(node, session(rng, node[0] == "plain"))
                text = self.file.read_text()
                with self.subTest("fresh"):
                    keeps_bytes = source == "record" or (source, node[1]) == ("merge", "spaced")
                    self.check_fresh_file(node, "--match=bytes" if keeps_bytes else "--match=json")
                for edit, bug in trials:
                    with self.subTest(edit=edit.__name__, bug=bug):
                        self.check_trial(rng, node, parse(text), edit, bug)


class RealClock(PromiseCase):
    clock = "--clock=real", "--timeout-ms=60000"
    NODE = "plain", "compact"
    LINES = ({"start": ["n1"]},
             {"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 1, "key": "x", "value": 1}},
             {"src": "n1", "dest": "c1", "body": {"type": "write_ok", "in_reply_to": 1, "commit_index": "$index"}},
             {"src": "c1", "dest": "n1",
              "body": {"type": "ryw_read", "msg_id": 2, "key": "x", "last_write_index": "$index"}})

    def test_a_write_that_loses_its_index_is_named_and_leaves_the_file_readable(self):
        for bug in "no_index", "error", "crash":
            with self.subTest(bug):
                self.write(self.LINES)
                self.assertEqual(self.check_update(command(self.NODE, bug), culprits=[2]).returncode, 1)
                self.check_review(command(self.NODE, bug))

    def test_the_capture_of_a_deleted_read_is_left_open(self):
        self.write(self.LINES[:3])
        self.succeeds("a read can be deleted", self.check_update(command(self.NODE), STRICT))
        self.assertEqual(body(parse(self.file.read_text())[2])["commit_index"], "<any>")


if __name__ == "__main__":
    unittest.main()
