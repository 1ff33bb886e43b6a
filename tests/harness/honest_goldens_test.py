#!/usr/bin/env python3
"""Checks that a replay passes only what it has checked, and that an update weakens nothing unasked."""
import json
import unittest

from golden_case import ONE, REAL_TIME, THREE, VARIANT, GoldenCase, ask, reply
from rig.programs import CLIENT, HARNESS, NODE, run
from rig.terminal import Terminal

CHECK = {"check": "ryw"}
WRITE = {"src": "c1", "dest": "n1", "body": {"type": "write", "key": "x", "value": "new"}}
READ = {"src": "c1", "dest": "n2", "body": {"type": "ryw_read", "key": "x"}}

# Sends the replies that a request lists under the name of its argument. `exit` ends it.
OBEDIENT = """
import json, sys
for message in map(json.loads, sys.stdin):
    body = message["body"]
    if body["type"] == "exit":
        sys.exit(3)
    for more in body.get(sys.argv[1], [{}]):
        reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **more}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"""


def exact(kind, msg_id=1, **body):
    return {"src": "n1", "dest": "c1", "body": {"type": kind, "in_reply_to": msg_id, **body}}


class Updates(GoldenCase):
    def obeying(self, field):
        return "--clock=real", "--timeout-ms=1000", self.node(OBEDIENT, field)

    def test_a_weaker_change_is_shown_kept_pending_and_made_only_on_request(self):
        lines = [ONE, ask("read", key="x"), exact("read_ok", value=1)]
        for accept in ["review", "--accept-weaker", "t"], ["replay", "--update", "--accept-weaker", "--fail-on-warning", "t"]:
            said = self.replay(1, lines, "--update")
            self.assertRegex(said, '(?s)expects an error.*differs   body.type: expected "read_ok", got "error".*--accept-weaker')
            self.assertIn("add --accept-weaker", self.harness(1, "review", "--accept", "t"))
            self.assertEqual(self.lines(), lines)
            self.harness(0, *accept)
            self.assertEqual(self.lines()[-1]["body"]["code"], 20)
        self.assertRegex(self.replay(1, lines), "(?s)expects an error.*accept it with: .* --accept-weaker")

    def test_an_update_names_the_changed_fields(self):
        said = self.replay(0, [ONE, ask("echo", echo=2), reply(type="echo_ok", echo=1)], "--update")
        self.assertIn("differs   body.echo: expected 1, got 2", said)

    def test_a_replaced_request_may_get_any_reply(self):
        for request in ask("write", key="x", value=1), ask("read", key="x"):
            self.replay(0, [ONE, request, reply(type="echo_ok", in_reply_to=1, echo="hello")], "--update", "--fail-on-warning")

    def test_the_read_of_a_template_can_be_deleted(self):
        self.harness(0, "new", "t", "--template", "ryw")
        lines = [json.loads(line) for line in self.file.read_text().splitlines() if line]
        for kept in lines[:-2], [*lines[:-2], lines[-1]]:
            self.replay(0, kept, "--update", "--fail-on-warning")

    def test_a_second_reply_may_change_but_not_vanish(self):
        events = [{"event": 1}, {"event": 2}]
        lines = [ONE, ask("watch", first=events[:1], last=events[1:], other=[{"event": 0}, events[1]]),
                 *(exact("watch_ok", **event) for event in events)]
        for field in "first", "last":
            self.assertIn("t.jsonl:2: warning: ", self.replay(1, lines, "--update", *self.obeying(field)))
            self.assertEqual(self.lines(), lines)
        self.replay(0, lines, "--update", *self.obeying("other"))

    def test_a_null_may_vanish_but_not_become_any_value(self):
        node = self.node(VARIANT % "def reply(self, r, **body): super().reply(r, **body, id=__import__('os').getpid())")
        lines = [ONE, ask("write", key="x", value=1), reply(type="write_ok", id=None)]
        self.assertIn("no longer checks body.id", self.replay(1, lines, "--update", *REAL_TIME, node))
        self.replay(0, lines, "--update")

    def test_a_crash_is_not_recorded_and_needs_no_wait_for_other_replies(self):
        lines = [THREE, ask("exit"), ask("echo", 2), {"any_order": True}, exact("exit_ok"), exact("echo_ok", 2)]
        for flags in [], ["--update", "--accept-weaker"]:
            said = self.replay(1, lines, "--clock=real", "--timeout-ms=3600000", self.node(OBEDIENT, "none"), *flags)
            self.assertIn("n1 exited with status 3. Fix the node", said)
            self.assertEqual(self.lines(), lines)
            self.assertIn("no changes", self.harness(0, "diff"))

    def test_a_review_accepts_the_other_changes_beside_a_stale_read(self):
        node = self.node(VARIANT % "def may_serve(self, read): return True")
        lines = [THREE, ask("write", 1, key="x", value="old"), reply(type="write_ok"), {"advance_ms": 600}, {"hold_entries": "n2"},
                 ask("write", 2, key="x", value="new"), reply(commit_index=99), ask("ryw_read", 3, "n2", key="x", last_write_index=2),
                 reply("n2", value="new")]
        self.assertRegex(self.replay(1, lines, node), "(?s)records a stale read.*never recorded")
        with Terminal([HARNESS, "review"], cwd=self.folder) as terminal:
            terminal.until("q quit")
            terminal.press("A")
            terminal.until("1 accepted, 0 refused, 1 still pending")
            terminal.until_closed()
        self.assertEqual(self.lines(), [*lines[:6], reply(commit_index=2), *lines[7:]])

    def test_an_update_waits_for_the_last_reply_after_a_cut_line(self):
        self.replay(0, [THREE, {"raw": json.dumps(ask("write"))[:-2], "to": "n1"}, ask("write", 2, key="x", value=1)], "--update")
        self.assertEqual(self.lines()[-1]["body"]["type"], "write_ok")


class Replays(GoldenCase):
    def test_a_skipped_step_fails_unless_the_user_allows_it(self):
        lines = [THREE, CHECK, WRITE, READ, {"hold": True}, {"roles": ["$M"], "among": ["n2", "n3"]}]
        self.assertIn("--strict=false", self.replay(1, lines))
        self.assertIn("not carried out", self.replay(0, lines, "--strict=false"))
        silence = [ask("echo", 7, "$M"), {"unanswered": {"src": "c1", "dest": "$M", "msg_ids": [7]}}]
        for flags in [], ["--update"]:
            self.assertIn("t.jsonl:8: ", self.replay(1, [*lines, *silence], "--strict=false", *flags))

    def test_a_skipped_step_that_takes_all_reads_along_names_read_back(self):
        lines = [THREE, CHECK, WRITE, {"hold": True}, {"roles": ["$M"], "among": ["n2", "n3"]}, READ]
        self.assertIn('Add {"read_back": true}', self.replay(1, lines, "--strict=false"))
        self.replay(0, [*lines, {"read_back": True}], "--strict=false")

    def test_the_real_clock_gives_a_step_a_second_try(self):
        node = self.node(VARIANT % """def write(self, request):
        with open(sys.argv[1], "a") as runs:
            runs.write(".")
            super().write(request) if runs.tell() > 2 else self.reply(request, type="error", code=11)""", self.folder / "runs")
        lines = [ONE, CHECK, {**WRITE, "wait_ms": 60_000}, {"if_served": "c1", "else": "refused"}, {**READ, "dest": "n1", "wait_ms": 60_000}]
        for earlier, status in (".", 0), ("", 1):
            (self.folder / "runs").write_text(earlier)
            self.replay(status, lines, *REAL_TIME, node)

    def test_the_write_is_read_back_if_no_read_was_served(self):
        lines = [THREE, CHECK, WRITE, {"never": reply("n2", type="ryw_read_ok")}, {"pause": "n2"}, READ]
        self.replay(0, lines, "--fail-on-warning")
        refuses = self.node(VARIANT % """def look_at_reads(self):
        while self.reads: self.reply(self.reads.pop()[1], type="error", code=11)""")
        self.assertIn("could not be read back", self.replay(1, [THREE, CHECK, WRITE, READ], refuses))

    def test_the_write_is_read_back_if_only_a_read_before_it_was_served(self):
        self.replay(0, [THREE, CHECK, READ, WRITE, {"pause": "n2"}, READ], "--fail-on-warning")

    def test_entries_that_are_sent_after_the_read_reach_a_waiting_follower(self):
        self.harness(0, "new", "t", "--template", "exchanges")
        for tick in range(2):
            self.harness(0, "replay", "t", self.node(VARIANT % f"""wait, turn = 1.0, {tick}
    def write(self, request):
        self.log.append((request["key"], request["value"]))
        self.writes[len(self.log)] = request
    def replicate(self):
        self.turn += 1
        follower = list(self.stored)[self.turn % 2]
        stored = self.stored[follower]
        self.send(follower, dict(type="append", after=stored, entries=self.log[stored:], commit=self.applied))"""))

    def test_a_waiting_follower_learns_of_a_commit_that_only_a_slow_heartbeat_announces(self):
        self.harness(0, "new", "t", "--template", "exchanges")
        self.harness(0, "replay", "t", self.node(VARIANT % """last = 0
    def write(self, request):
        self.log.append((request["key"], request["value"]))
        self.writes[len(self.log)] = request
        self.last = self.now_ms
        super().replicate()
    def replicate(self):
        if self.now_ms > self.last + 800:
            self.last = self.now_ms
            super().replicate()"""))

    def test_a_nodes_name_is_no_path_but_may_have_a_quote(self):
        (self.folder / "mine.stderr").write_text("")
        self.assertIn("t.jsonl:1: ", self.replay(2, [ask("echo", 1, "../" * 16 + str(self.folder / "mine"))]))
        self.assertTrue((self.folder / "mine.stderr").exists())
        self.replay(0, [{"start": ['a"b']}, ask("write", 1, 'a"b', key="x", value=1), reply('a"b', type="write_ok")],
                    self.node(VARIANT % "pass"))

    def test_a_redaction_may_not_hide_a_capture_that_a_request_sends(self):
        lines = [{"redact": {"body.commit_index": "<1..>"}}, ONE, ask("write", key="x", value=1), reply(commit_index="$index"),
                 ask("ryw_read", 2, key="x", last_write_index="$index"), reply(value=1)]
        self.assertRegex(self.replay(2, lines), 't.jsonl:5: .*"redact" in line 1 .* line 4')

    def test_the_folder_of_a_junit_file_is_made(self):
        self.replay(0, [ONE, ask("echo", echo=1), reply(echo=1)], "--junit=new/results/junit.xml")
        self.assertIn("<testcase", (self.folder / "new/results/junit.xml").read_text())

    def test_shrinking_keeps_the_write_that_the_failing_read_expects(self):
        forgets = self.node(VARIANT % """def write(self, request):
        super().write({**request, "value": self.log[0][1]} if self.log else request)""")
        self.replay(0, [ONE, ask("write", 1, key="x", value=1), reply(in_reply_to=1), ask("write", 2, key="x", value=2),
                        reply(in_reply_to=2), ask("ryw_read", 3, key="x", last_write_index=0), reply(in_reply_to=3, value=2)])
        self.harness(0, "shrink", forgets, "t.jsonl", "--output", "small.jsonl")
        self.harness(1, "replay", forgets, "small.jsonl")
        self.harness(0, "replay", "small.jsonl")

    def test_shrinking_does_not_call_a_transcript_with_a_warning_a_pass(self):
        self.assertIn("used nowhere else", self.replay(1, [ONE, ask("echo", echo=1), reply(echo="$unused")]))
        self.assertIn("apart from any warnings", run(HARNESS, "shrink", self.file, status=1).stderr)


class Recordings(GoldenCase):
    def test_a_recording_has_only_the_faults_that_did_something(self):
        done = run(CLIENT, "--replayable", "--node", NODE, "--timeout-ms=60000", "-c",
                   "record t.jsonl; write x 1; hold n3; write x 2; heal; lag n2 5; write x 3; get x; hold n2; get x; kill n3", cwd=self.folder)
        self.assertIn("leaves out faults", done.stderr)
        self.harness(0, "replay", "--fail-on-warning", "--match=bytes", "t")
        text = self.file.read_text()
        self.assertIn('{"hold_entries": "n3"}', text)
        self.assertNotIn("kill", text)


if __name__ == "__main__":
    unittest.main()
