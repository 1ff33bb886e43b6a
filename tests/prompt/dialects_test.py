#!/usr/bin/env python3
"""The prompt treats examples/ryw_nodes/right.py alike, whichever JSON library prints the node's messages."""

import json
import sys
import unittest

from rig.programs import CLIENT, run, temporary_folder, write_program

NODE = """#!{python} -B
import right

ZERO = dict(value="", served_by="", follower_applied_index=0, proved_index=0, waited_ms=0, reason="", commit_index=0)

class Node(right.Node):
    def send(self, dest, body):
        given = {{name: value for name, value in body.items() if value is not None}}
        if "entries" in body:
            body[{list_name!r}] = body.pop("entries")
        super().send(dest, body if dest in self.names else {reply})

    def handle(self, src, body):
        super().handle(src, dict(body, entries=body[{list_name!r}]) if {list_name!r} in body else body)

    if {serves_stale}:
        stop_waiting = right.Node.serve

Node().run()
"""
DIALECTS = {
    "Python": "body",
    "Go": "{**ZERO, **given}",
    "Jackson": "{**dict.fromkeys(ZERO), **body}",
    "JavaScript": "given",
    "Gson": '{n: float(v) if type(v) is int and n != "in_reply_to" else v for n, v in given.items()}',
}


class Dialects(unittest.TestCase):
    def session(self, commands, reply="body", list_name="entries", serves_stale=False, status=0):
        node = temporary_folder(self) / "node"
        write_program(node, NODE.format(python=sys.executable, reply=reply, list_name=list_name, serves_stale=serves_stale))
        return run(CLIENT, f"--node={node}", "--timeout-ms=60000", "-c", commands, status=status)

    def test_fresh_reads_look_alike(self):
        for name, reply in DIALECTS.items():
            with self.subTest(name):
                done = self.session('get y; hold n3; write x new; get y; write e ""; get e; get x; use n3; get x', reply)
                self.assertRegex(done.stdout, r'ok at index 2 .*\n""   served by n1, .*\n"new"   served by n1, .*\n'
                                              r'using n3\n"new"   served by n1 .* forwarded')
                self.assertNotRegex(done.stdout + done.stderr, "STALE|ended|no leader|held nothing")

    def test_an_empty_follower_that_lacks_a_written_key_is_stale(self):
        for name, reply in DIALECTS.items():
            with self.subTest(name):
                shown = self.session("hold n3; write x new; use n3; get x", reply, serves_stale=True, status=1).stdout
                self.assertRegex(shown, "served by n3 at index 0, .*STALE: the read asked for index 1")

    def test_json_and_trace_show_what_the_node_sent(self):
        done = self.session("write x 3.0; get x --json --trace", DIALECTS["Go"])
        line = done.stdout.splitlines()[-1]
        self.assertLessEqual({"follower_applied_index": 0, "reason": ""}.items(), json.loads(line).items())
        self.assertIn('"value": 3.0', line)
        self.assertIn(f"from n1: {line}", done.stderr)
        self.assertNotIn("stale", done.stderr)

    def test_a_hold_that_a_write_has_passed_is_reported_once(self):
        errors = self.session("hold n3; write x 1; write x 2; use n3; get x", list_name="Entries").stderr
        self.assertEqual(errors.count("held nothing"), 1)
        self.assertRegex(errors, 'the hold of n3 held nothing: .*Rename .* to "entries"')

    def test_a_held_leader_gets_no_advice_to_rename_its_list(self):
        self.assertNotIn("Rename", self.session("hold n1; write x 1; get x").stderr)

    def test_a_decimal_in_reply_to_is_refused_with_the_right_spelling(self):
        errors = self.session("get x", 'dict(body, in_reply_to=float(body["in_reply_to"]))', status=3).stderr
        self.assertIn('print "in_reply_to": 1)', errors)


if __name__ == "__main__":
    unittest.main()
