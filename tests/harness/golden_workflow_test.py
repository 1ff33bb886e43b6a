#!/usr/bin/env python3
"""Follows a new user from `harness new` through `replay --update` to `review`, with the real node."""
import json
import subprocess
import sys
import unittest

from harness_case import HarnessCase
from rig.programs import HARNESS, NODE

START = {"start": ["n1"]}
OPEN = {"...": "<any>"}

# In the run with the given number, this node answers the second write without an index.
OMITS_AN_INDEX_ONCE = """
import json, sys
with open("runs", "a") as runs:
    runs.write("x")
    omits = runs.tell() == int(sys.argv[1])
for message in map(json.loads, sys.stdin):
    kind, number = message["body"]["type"], message["body"]["msg_id"]
    index = {"commit_index": number} if kind == "write" and not (omits and number == 2) else {}
    body = {"type": kind + "_ok", "in_reply_to": number, **index}
    print(json.dumps({"src": "n1", "dest": message["src"], "body": body}), flush=True)
"""


def ask(kind, msg_id, **body):
    return {"src": "c1", "dest": "n1", "body": {"type": kind, "msg_id": msg_id, **body}}


def reply(**body):
    return {"src": "n1", "dest": "c1", "body": body}


def replies(lines):
    return [line["body"] for line in lines if line.get("dest", "").startswith("c")]


class Workflow(HarnessCase):
    def lines(self):
        return [json.loads(line) for line in self.file.read_text().splitlines() if line]

    def new(self, template):
        self.file.unlink(missing_ok=True)
        self.harness(0, "new", "t", "--template", template)
        return self.lines()

    def replay(self, status, lines, *flags):
        self.file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        return self.harness(status, "replay", *flags, self.file.name)

    def updated(self, lines, *flags):
        self.replay(0, lines, "--update", *flags)
        return self.lines()

    def with_hold(self, hold):
        return [hold if "hold_entries" in line else line for line in self.new("ryw")]

    def test_the_ryw_template_shows_a_wait_and_without_until_read_a_redirect(self):
        self.assertEqual(replies(self.new("ryw"))[-1]["waited_ms"], 51)
        self.assertNotIn("<any>", self.file.read_text())
        read = replies(self.updated(self.with_hold({"hold_entries": "n2"})))[-1]
        self.assertEqual((read["value"], read["reason"]), ("new", "follower_behind_redirected_to_leader"))

    def test_in_the_partition_template_only_the_majority_writes_until_the_partition_ends(self):
        lines = self.new("partition")
        for line in lines:
            if line.get("body", {}).get("type") == "read":
                line["body"].update(type="write", value="mine")
        types = [body["type"] for body in replies(self.updated(lines))]
        self.assertEqual(types, ["write_ok", "error", "write_ok", "write_ok"])

    def test_a_reply_of_another_type_inherits_no_wildcards(self):
        requests = [START, {"in_turn": True}, ask("write", 1, key="k", value=[5]), ask("read", 2, key="k")]
        exact = self.updated(requests)
        for old in [reply(type="echo_ok", in_reply_to=2, **OPEN), reply(in_reply_to=2, echo="hello", **OPEN),
                    reply(type="ryw_read_ok", in_reply_to=2, value="<any>"), reply(type="x", in_reply_to=2, value=["<1..>"])]:
            with self.subTest(old):
                self.assertEqual(self.updated([*requests, old], "--accept-weaker"), exact)
                self.replay(1, [*requests, old])
                self.harness(0, "review", "--accept-weaker", "t")
                self.assertEqual(self.lines(), exact)

    def test_a_reply_of_the_same_type_keeps_its_wildcards(self):
        for kind in {"type": "echo_ok"}, {}:
            lines = self.updated([START, ask("echo", 1, echo=2), reply(**kind, in_reply_to=1, echo=1, **OPEN)])
            self.assertEqual(lines[-1], reply(**kind, in_reply_to=1, echo=2, **OPEN))

    def test_a_reply_of_another_type_keeps_the_captures_that_later_lines_use(self):
        old = reply(type="cas_ok", in_reply_to=1, msg_id="<any>", commit_index="$index", **OPEN)
        lines = self.updated([START, ask("write", 1, key="k", value=1), old, ask("echo", 2, echo="$index")])
        self.assertEqual(lines[2], reply(type="write_ok", in_reply_to=1, msg_id="<any>", commit_index="$index"))

    def test_a_hold_that_was_meant_as_at_the_prompt_gets_a_hint(self):
        hint = '{"hold_entries": "n2"}'
        self.assertIn(hint, self.replay(1, self.with_hold({"hold": "n2"})))
        self.assertIn(hint, self.replay(0, self.with_hold({"hold": "n2"}), "--update", "--accept-weaker"))
        self.assertNotIn(hint, self.harness(0, "replay", "t.jsonl"))
        self.assertIn('"hold_entries"', self.replay(2, self.with_hold({"hold": "n2", "until_read": True})))
        self.assertNotIn(hint, self.replay(1, [*self.with_hold({"note": "n2 is not held"}), {"hold": "n2"}]))

    def test_changes_of_only_the_msg_id_are_reviewed_as_one(self):
        lines = self.updated([START, {"in_turn": True}, *(ask("echo", n, echo=n) for n in range(1, 7))])
        lines.insert(2, ask("echo", 9, echo="inserted"))
        lines[-1]["body"]["echo"] = "wrong"
        self.assertIn("5 lines have only a new msg_id", self.replay(0, lines, "--update"))
        right = self.lines()
        self.assertEqual(self.replay(1, lines).count("messages differ only in their msg_id"), 1)
        shown = self.harness(0, "diff", "t")
        self.assertEqual(shown.count("t.jsonl:"), 3)
        self.assertRegex(shown, '(?s)"inserted".*expected "wrong", got 6.*5 messages differ only in their msg_id')
        self.assertIn("3 accepted", self.harness(0, "review", "--accept", "t"))
        self.assertEqual(self.lines(), right)

    def test_a_transcript_can_be_named_without_its_extension(self):
        self.replay(1, [START, ask("echo", 1, echo=1), reply(in_reply_to=1, echo=2, **OPEN)])
        self.assertIn("FAILED  t.jsonl", self.harness(1, "replay", "t"))
        self.harness(0, "shrink", "t")
        self.harness(0, "report", "--text", "t")
        self.harness(0, "new", "t/inner")
        self.assertIn("t/inner.jsonl", self.harness(0, "replay", "t"))

    def test_a_name_without_extension_is_sought_in_the_current_folder_and_then_in_the_workspace(self):
        self.new("one-node")
        self.harness(0, "new", "top/t/inner")
        self.harness(0, "new", "top/other")
        bazel = {"BUILD_WORKING_DIRECTORY": str(self.file.parent), "BUILD_WORKSPACE_DIRECTORY": str(self.file.parent / "top")}
        self.assertIn(" t.jsonl", self.harness(0, "replay", "t", **bazel))
        self.assertIn("top/other.jsonl", self.harness(0, "replay", "other", **bazel))

    def test_a_transcript_from_a_pipe_is_called_unwritable_and_not_edited(self):
        given = f"{json.dumps(START)}\n{json.dumps(ask('echo', 1, echo=1))}\n"
        done = subprocess.run([HARNESS, "replay", "--node", NODE, "--update", "/proc/self/fd/0"], cwd=self.file.parent, input=given,
                              capture_output=True, text=True, check=False)
        self.assertIn("cannot write", done.stdout)

    def test_a_restart_sends_no_init_if_the_start_sent_none(self):
        write = [ask("write", 1, key="x", value=1), reply(type="error", **OPEN)]
        self.replay(0, [{**START, "init": False}, *write, {"restart": "n1"}, *write])

    def test_an_option_or_a_surplus_argument_is_not_called_a_command(self):
        for words in ["-x"], ["new", "t", "surplus"]:
            self.harness(2, *words)
            self.assertNotIn("there is no command", self.errors)

    def test_a_picture_in_text_says_whether_its_numbers_are_times(self):
        for stamp, words in ({}, "no timestamps"), ({"us": 5}, "in milliseconds"):
            self.file.write_text(f"{json.dumps(START)}\n{json.dumps({**ask('echo', 1), **stamp})}\n")
            self.assertIn(words, self.harness(0, "report", "--text", "t"))

    def test_a_mistyped_capture_fails_with_a_warning(self):
        for template in "one-node", "partition", "peers", "checked", "ryw":
            self.assertNotIn("warning", self.replay(0, self.new(template)))
        lines = self.lines()
        lines[-1]["body"]["follower_applied_index"] = "$idx"
        self.assertRegex(self.replay(1, lines), rf't.jsonl:{len(lines)}: warning: "\$idx".*mean "\$index".*"<any>"')

    def test_a_checked_transcript_without_a_read_gets_a_warning(self):
        self.assertIn("t.jsonl:2: warning: nothing is read", self.replay(1, [START, {"check": "ryw"}, ask("write", 1, key="x", value=1)]))

    def test_a_change_that_cannot_be_accepted_counts_as_pending(self):
        self.replay(1, [START, ask("echo", 1, echo=1), reply(in_reply_to=1, echo=2, **OPEN)])
        self.file.write_text(self.file.read_text() + '{"note": "edited"}\n')
        self.assertIn("0 accepted, 0 refused, 1 still pending", self.harness(1, "review", "--accept", "t.jsonl"))

    def test_a_shrunk_transcript_has_no_unused_capture(self):
        self.replay(1, [START, ask("write", 1, key="x", value=1), reply(in_reply_to=1, commit_index="$i", **OPEN),
                        ask("echo", 2, echo="$i"), reply(in_reply_to=2, **OPEN),
                        ask("read", 3, key="x"), reply(in_reply_to=3, value=2, **OPEN)])
        self.assertIn('"commit_index": "<any>"', self.harness(0, "shrink", "t"))

    def test_a_shrunk_transcript_keeps_a_capture_that_is_used_twice(self):
        self.replay(1, [START, ask("echo", 1, echo=[1, 1, 1]), reply(in_reply_to=1, echo=["$i", "$i", 2], **OPEN)])
        self.assertIn('["$i", "$i", 2]', self.harness(0, "shrink", "t"))

    def test_an_update_is_not_advised_for_a_request_that_crashes_the_node(self):
        node = self.file.with_name("crashes.sh")
        init_ok = json.dumps({**reply(type="init_ok", in_reply_to=1), "dest": "c0"})
        node.write_text(f"#!/bin/sh\nread -r line; echo '{init_ok}'; read -r line; exit 1\n")
        node.chmod(0o755)
        flags = "--clock=real", f"--node={node}"
        said = self.replay(1, self.new("peers"), *flags)
        self.assertIn("n1 exited with status 1. Fix the node", said)
        self.assertNotIn("--update", said)
        said = self.replay(1, [*self.lines()[:-1], {"exit": {"node": "n1", "status": 1}}], *flags)
        self.assertIn("Before it answered, n1 ended", said)
        self.assertNotIn("--update", said)

    def test_no_change_is_offered_if_a_violation_follows_the_mismatch(self):
        said = self.replay(1, [START, {"check": "ryw"}, reply(type="never_sent"), ask("write", 1, key="x", value=1),
                               {"restart": "n1", "wipe": True}, ask("write", 2, key="y", value=2),
                               ask("ryw_read", 3, key="x")])
        self.assertRegex(said, "(?s)no message came.*the checker has found a wrong reply")
        self.assertEqual(list(self.file.parent.iterdir()), [self.file])

    def test_an_update_is_advised_if_time_brings_the_answer(self):
        lines = [{"start": ["n1", "n2", "n3"]}, ask("write", 1, key="x", value=1)]
        self.assertIn("To let time pass", self.replay(1, lines))
        self.replay(0, lines, "--update")

    def test_a_decision_may_follow_the_name_but_needs_one(self):
        for flag, result in ("--accept", "1 accepted"), ("--refuse", "1 refused"):
            self.replay(1, [START, ask("echo", 1, echo=1), reply(in_reply_to=1, echo=2, **OPEN)])
            self.harness(2, "review", flag)
            self.assertIn(result, self.harness(0, "review", "t", flag))

    def test_a_warning_of_the_first_run_outlasts_a_later_run_without_warnings(self):
        node = self.file.with_name("gossips_later.sh")
        init_ok = json.dumps({**reply(type="init_ok", in_reply_to=1), "dest": "c0"}).replace("n1", "'$name'")
        gossip = json.dumps({**reply(type="gossip"), "dest": "n2"})
        node.write_text(f"""read -r line; name=$(echo "$line" | grep -o 'n[12]' | head -1); echo '{init_ok}'
            read -r line || exit
            mkdir first_run || echo '{gossip}'
            echo '{json.dumps(reply(in_reply_to=1))}'; read -r line""")
        lines = [{"start": ["n1", "n2"]}, {"drop": ["n1", "n2"]}, ask("echo", 1), reply(in_reply_to=1)]
        flags = "--clock=real", "--timeout-ms=60000", f"--node=sh {node.name}", "--repeat=2", "--jobs=1"
        self.assertIn("t.jsonl:2: warning", self.replay(0, lines, *flags))
        self.assertNotIn("warning", self.replay(0, lines, *flags))

    def test_a_merged_transcript_captures_only_an_index_that_each_run_has_given(self):
        recorded = [{**ask("init", 1, node_id="n1", node_ids=["n1"]), "src": "c0"}]
        for n in 1, 2:
            recorded += [ask("write", n, key="x", value=n), reply(type="write_ok", in_reply_to=n, commit_index=n)]
        recorded += [ask("ryw_read", 3, key="x", last_write_index=2), reply(type="ryw_read_ok", in_reply_to=3)]
        # The transcript leaves out a refused request, and so needs no capture for that request.
        recorded += [ask("ryw_read", 4, key="x", last_write_index=1), reply(type="error", in_reply_to=4, code=11)]
        self.file.write_text("".join(json.dumps({**line, "us": us}) + "\n" for us, line in enumerate(recorded, 1)))
        self.file.with_name("node.py").write_text(OMITS_AN_INDEX_ONCE)
        for run, source in (0, 2), (1, 1), (2, 1), (3, 1):
            with self.subTest(run=run):
                self.file.with_name("runs").write_text("")
                merged = self.harness(0, "merge", "--golden", "--repeat=1", "--clock=real", "--timeout-ms=60000",
                                      f"--node='{sys.executable}' -S node.py {run}", self.file.name)
                self.assertIn(f'"last_write_index": "$commit_index_{source}"', merged)
                self.assertEqual(merged.count('"$'), 2)
                self.assertEqual("Answers whose fields are not the same in each run: 1." in merged, run > 0)

    def test_a_merged_transcript_leaves_open_what_differs_only_in_the_tenth_replay(self):
        recorded = [{**ask("init", 1, node_id="n1", node_ids=["n1"]), "src": "c0"},
                    ask("write", 2, key="x", value=1), reply(type="write_ok", in_reply_to=2, commit_index=2)]
        self.file.write_text("".join(json.dumps({**line, "us": us}) + "\n" for us, line in enumerate(recorded, 1)))
        self.file.with_name("node.py").write_text(OMITS_AN_INDEX_ONCE)
        rehearsals = 2
        merged = self.harness(0, "merge", "--golden", "--timeout-ms=60000",
                              f"--node='{sys.executable}' -S node.py {rehearsals + 10}", self.file.name)
        self.assertNotIn("commit_index", merged)

    def test_an_empty_shard_is_reported(self):
        self.assertIn("shard 2/5 is empty", self.replay(0, [START], "--shard=2/5"))

    def test_a_line_that_is_neither_message_nor_directive_gets_advice(self):
        self.assertIn("did you mean hold_entries?", self.replay(2, [START, {"hold-entries": "n1"}]))
        self.assertIn("needs an envelope", self.replay(2, [START, ask("echo", 1)["body"]]))


if __name__ == "__main__":
    unittest.main()
