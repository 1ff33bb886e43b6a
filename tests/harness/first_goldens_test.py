#!/usr/bin/env python3
"""Writes, updates and reviews the first transcripts for a node of one's own, and reads what a failure reports."""
import json
import re
import unittest

from golden_case import ONE, REAL_TIME, THREE, VARIANT, GoldenCase, ask, reply

# Another node leads in each run, and the leader answers a redirected read itself.
ROTATES = """def handle(self, src, body):
        if body["type"] == "init":
            with open(body["node_id"] + ".runs", "a") as runs:
                body["node_ids"].insert(0, body["node_ids"].pop(runs.tell() % 3))
                runs.write(".")
        super().handle(src, body)
    def reply(self, request, **body):
        super().reply({**request, "asked": self.name}, **body)"""
# Each argument is a run, and the last one repeats. Each digit is the index of a write, and `e` is error 11.
SCRIPTED = """
import json, sys
with open("runs", "a") as runs:
    answers = iter(sys.argv[min(1 + runs.tell(), len(sys.argv) - 1)])
    runs.write(".")
print("tidemark warning: low disk", "my info: started", *["0 tidemark info: routine"] * 9, sep="\\n", file=sys.stderr)
for message in map(json.loads, sys.stdin):
    body = {"type": "init_ok"}
    if message["body"]["type"] != "init":
        answer = next(answers, None) or sys.exit(3)
        body = {"type": "error", "code": 11} if answer == "e" else {"type": "write_ok", "commit_index": int(answer)}
    body["in_reply_to"] = message["body"]["msg_id"]
    print(json.dumps({"src": "n1", "dest": message["src"], "body": body}), flush=True)
"""


class FirstGoldens(GoldenCase):
    def scripted(self, runs):
        (self.folder / "runs").write_text("")
        return *REAL_TIME, self.node(SCRIPTED, runs)

    def pending(self):
        return sorted(str(file.relative_to(self.folder)).split(".")[0] for file in self.folder.rglob("*.pending"))


class Exchanges(FirstGoldens):
    def setUp(self):
        super().setUp()
        self.harness(0, "new", "t", "--template", "exchanges")
        self.start, self.wait, self.redirect = (
            [json.loads(line) for line in part.splitlines()] for part in self.file.read_text().split("\n\n"))

    def test_a_node_that_only_waits_or_only_redirects_passes_only_its_half(self):
        for seconds, kept, deleted in (1000, self.wait, self.redirect), (0, self.redirect, self.wait):
            node = self.node(VARIANT % f"wait = {seconds}")
            self.replay(0, self.start + kept, node, "--fail-on-warning")
            self.replay(1, self.start + deleted, node)

    def test_a_follower_that_cannot_serve_the_newest_write_fails(self):
        slip = "def may_serve(self, read): return self.name == self.leader or self.applied > read['last_write_index']"
        self.assertIn('served_by: expected "n2", got "n1"', self.harness(1, "replay", "t", self.node(VARIANT % slip)))

    def test_an_error_in_place_of_a_value_is_not_offered_even_after_another_difference(self):
        node = self.node(VARIANT % "def stop_waiting(self, read, _): self.reply(read, type='error', code=11)")
        for earlier in [], [*self.wait[:-1], reply("$A", served_by="$L")]:
            said = self.replay(1, self.start + earlier + self.redirect, node)
            self.assertIn("A request was not served", said)
            self.assertNotIn("accept", said)
            self.assertEqual(self.pending(), [])

    def test_pasted_exchanges_lead_to_the_template_but_a_typing_error_does_not(self):
        for line, leads in ('Request:  {"type": "write"}', True), ('{"type": "write"}', True), ('{"heal": tru}', False):
            self.file.write_text(line)
            self.assertEqual("--template exchanges" in self.harness(2, "replay", "t"), leads, line)

    def test_a_conflict_in_the_first_line_does_not_lead_to_the_template(self):
        self.file.write_text('<<<<<<< HEAD\n{"start": ["n1"]}\n')
        self.assertNotIn("template", self.harness(2, "replay", "t"))

    def test_a_mistake_below_the_first_line_does_not_lead_to_the_template(self):
        for line in "<<<<<<< HEAD", '{"type": "write"}':
            self.file.write_text(f'{{"start": ["n1"]}}\n{line}\n')
            self.assertRegex(said := self.harness(2, "replay", "t"), "t.jsonl:2: (the line is not JSON|a request needs)")
            self.assertNotIn("template", said)


class Updates(FirstGoldens):
    def test_a_recorded_redirect_passes_whichever_node_leads(self):
        flags = *REAL_TIME, self.node(VARIANT % ROTATES)
        self.replay(0, [THREE, {"roles": ["$L", "$A"]}, {"in_turn": True}, ask("write", 1, "$L", key="x", value="n2"),
                        ask("ryw_read", 2, "$A", key="x", last_write_index=999)], "--update", *flags)
        write, _, read = map(json.loads, self.file.read_text().splitlines()[-3:])
        self.assertEqual(write["body"]["commit_index"], "<any>")
        self.assertEqual((read["src"], read["body"]["served_by"], read["body"]["value"]), ("$L", "$L", "n2"))
        self.harness(0, "replay", "t", *flags)

    def test_a_msg_id_that_the_harness_has_chosen_is_left_open(self):
        write = {"src": "c1", "dest": "$L", "body": {"type": "write", "key": "x", "value": 1}}
        self.replay(0, [THREE, {"check": "ryw"}, {"roles": ["$L"]}, write, reply("$L", type="wrong"),
                        ask("ryw_read", 7, "$L", key="x"), reply("$L", type="wrong")], "--update")
        self.assertEqual(re.findall(r'"in_reply_to": ([^,}]*)', self.file.read_text()), ['"<any>"', "7"])
        self.harness(0, "replay", "t")

    def test_errors_from_before_the_election_get_one_warning_and_are_not_offered(self):
        lines = [ONE, ask("write"), reply(type="write_ok")]
        said = self.replay(1, lines, *self.scripted("e"))
        self.assertRegex(said, 't.jsonl:2: warning: this write got error 11.*"roles"')
        self.assertNotIn("accept", said)
        self.assertIn("was not updated", self.replay(1, lines, "--update", "--fail-on-warning", *self.scripted("e")))
        self.assertIn("1 warning", self.replay(0, lines, "--update", "--accept-weaker", *self.scripted("e")))
        self.harness(0, "replay", "t", "--update", "--fail-on-warning", *self.scripted("e"))

    def test_an_error_that_may_be_meant_gets_no_warning(self):
        for lines in ([ONE, ask("write"), ask("write", 2)], [ONE, ask("read")], [ONE, {"restart": "n1"}, ask("write")],
                      [{**ONE, "nodes": ["n1", "n2"]}, ask("write")],
                      [ask("init", 9, node_ids=["n1", "n2"]), ask("write")],
                      [ONE, ask("write"), reply(type="error", in_reply_to=1, code=11, text="reworded")]):
            self.assertNotIn("got error 11", self.replay(0, lines, "--update", "--accept-weaker", *self.scripted("e1")))


class Reviews(FirstGoldens):
    def fail_in(self, *names):
        for name in names:
            self.replay(1, [ONE, ask("echo", echo=1), reply(echo=2)], name=name + ".jsonl")

    def accepted(self, name):
        return re.findall(r"^updated (.*)\.jsonl$", self.harness(0, "review", "--accept", name), re.MULTILINE)

    def test_a_name_means_a_file_or_folder_then_a_file_name_and_only_then_a_part_of_a_path(self):
        self.fail_in("first", "dies_first", "a/first", "b/first", "a/other", "ab/other")
        self.assertEqual(self.harness(0, "diff", "first").count(".jsonl:"), 1)
        self.assertEqual(self.accepted("first"), ["first"])
        self.harness(2, "review", "--refuse", "first")
        (self.folder / "first.jsonl").unlink()
        self.assertEqual(self.accepted("first.jsonl"), ["a/first", "b/first"])
        self.assertEqual(self.accepted("a"), ["a/other"])
        self.harness(2, "review", "--accept", "first")
        self.assertIn("no changes are pending in first", self.errors)
        self.assertEqual(self.accepted("s_fir"), ["dies_first"])

    def test_a_program_or_a_folder_of_sources_does_not_hide_a_transcript(self):
        self.fail_in("raft", "tests/raft", "tests/kv", "tests/log")
        for name in "raft/main.go", "log/log.go", "kv":
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text("package main")
        for name, meant in ("raft", "raft"), ("kv", "tests/kv"), ("log", "tests/log"):
            self.assertEqual(self.accepted(name), [meant])

    def test_a_second_name_is_an_error_and_changes_nothing(self):
        self.fail_in("one", "two")
        self.harness(2, "review", "--accept", "one", "two")
        self.assertEqual(self.pending(), ["one", "two"])

    def test_a_folder_includes_the_transcripts_that_it_links_to(self):
        self.fail_in("a/one", "b/two", "b/three")
        (self.folder / "a/link.jsonl").symlink_to("../b/two.jsonl")
        self.accepted("a")
        self.assertEqual(self.pending(), ["b/three"])

    def test_a_name_does_not_match_the_path_of_the_workspace(self):
        self.fail_in("t")
        self.harness(2, "review", "--accept", self.folder.name, BUILD_WORKSPACE_DIRECTORY=str(self.folder))

    def test_the_changes_of_an_edited_or_deleted_transcript_can_only_be_refused(self):
        self.fail_in("other_t")
        for change, words in (lambda: self.file.write_text("\n"), "replay it again"), (self.file.unlink, "or deleted"):
            self.fail_in("t")
            change()
            self.assertIn(words, self.harness(0, "diff", "t"))
            self.assertIn(words, self.harness(1, "review", "--accept", "t"))
            self.assertIn("discarded changes of t.jsonl", self.harness(0, "review", "--refuse", "t"))
            self.assertEqual(self.pending(), ["other_t"])

    def test_a_later_failure_without_changes_removes_the_earlier_ones(self):
        self.fail_in("t")
        self.replay(1, [ONE, {"kill": "n1"}, ask("echo")])
        self.assertEqual(self.pending(), [])


class Reports(FirstGoldens):
    WRITES = ONE, ask("write"), reply(commit_index=0), ask("write", 2), reply(commit_index=0)

    def test_in_real_time_only_the_first_run_is_shown(self):
        said = self.replay(1, self.WRITES, *self.scripted("12 34"))
        self.assertEqual(re.findall(r'actual .*"commit_index": (\d)', said), ["1"])
        self.assertIn("line 5 was not compared", said)
        self.assertIn("status 3 in another run", self.replay(1, self.WRITES, *self.scripted("12 1")))

    def test_a_late_election_in_another_run_is_neither_shown_nor_kept(self):
        self.assertNotIn("error", self.replay(1, self.WRITES, *self.scripted("12 ee")))
        self.assertEqual(self.pending(), [])

    def test_a_difference_comes_with_one_command_and_without_the_writes_of_roles(self):
        said = self.replay(1, [THREE, {"roles": ["$L"]}, {"hold": "n3"}, ask("echo", echo=1), reply(echo=2)])
        self.assertRegex(said, r'Before that:\n.*"echo".*\n.*"hold" touched.*\n\nIf what came is right.*\n\n0 passed')

    def test_routine_log_lines_are_shown_only_after_a_crash_or_a_silence(self):
        said = self.replay(1, self.WRITES, *self.scripted("12"))
        self.assertEqual(re.findall(r"  \| (.*)", said), ["tidemark warning: low disk", "my info: started"])
        self.assertIn("routine", self.replay(1, self.WRITES, *self.scripted("0")))
        for node in "$A", "<any>":
            lines = [THREE, {"roles": ["$L", "$A"]}, {"pause": "$A"}, ask("echo", node="$A"), reply(node)]
            self.assertIn("tidemark info: n2", self.replay(1, lines))

    def test_an_unanswered_request_gets_one_hint(self):
        def hint(lines):
            return self.replay(1, lines).split("\n\n", 3)[3].splitlines()[:-2]

        alone = [ask("init", node_id="n1", node_ids=THREE["start"]), reply(type="init_ok"),
                 ask("ryw_read", 2, key="x", last_write_index=5, prefer_follower=True)]
        _, unanswered = hint(alone)
        self.replay(0, [*alone, json.loads(unanswered)])
        (update,) = hint([THREE, ask("write", key="x", value=1)])
        self.assertIn("--update", update)


if __name__ == "__main__":
    unittest.main()
