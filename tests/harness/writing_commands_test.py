"""The commands that write transcripts change only what the user means: shrink, replay --update, review and merge."""
import json
import subprocess
import unittest

from golden_case import ONE, OPEN, REAL_TIME, THREE, GoldenCase, ask, reply
from rig.programs import NODE

INIT = {**ask("init", node_id="n1", node_ids=["n1"]), "src": "c0"}
WRONG = [ask("echo", 2, echo="new"), reply(in_reply_to=2, echo="old")]

# This node lacks the virtual clock, and exits at the request `crash`.
FRAGILE = """
import json, sys
for message in map(json.loads, sys.stdin):
    if message["body"]["type"] == "crash":
        sys.exit(5)
    body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
    print(json.dumps({"src": "n1", "dest": message["src"], "body": body}), flush=True)
"""

# The first argument names the leader of each run, and its last digit stays. The second is an expression for the further
# fields of a reply.
ELECTED = """
import json, sys
for message in map(json.loads, sys.stdin):
    body, me = message["body"], message["dest"]
    if body["type"] == "init":
        with open(me + ".runs", "a") as runs:
            leader = "n" + sys.argv[1][:runs.tell() + 1][-1]
            runs.write("x")
    fields = {"init": {}, "write": {"commit_index": body["msg_id"]}}.get(body["type"], {"value": 1, "served_by": me})
    if body["type"] != "init":
        fields = eval(sys.argv[2])
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields}
    print(json.dumps({"src": me, "dest": message["src"], "body": answer}), flush=True)
"""


def text_of(lines):
    return "".join(json.dumps(line) + "\n" for line in lines)


class Shrink(GoldenCase):
    def test_a_golden_stays_as_it_is_if_the_nodes_do_not_start(self):
        real = self.node(FRAGILE)
        openings = [ONE], [INIT, {**reply(), "dest": "c0"}], [{**ONE, "init": False}, INIT, {**reply(), "dest": "c0"}]
        for flags, said in [(["--node=./mistyped"], "mistyped"), (["--node=sh mistyped.sh"], "do not start"),
                            (["--node=sh mistyped.sh", *REAL_TIME], "do not start"), ([real], "--clock real"),
                            ([f"--node={NODE} --mistyped"], "do not start")]:
            for opening in openings:
                with self.subTest(flags=flags, opening=opening):
                    self.file.write_text(golden := text_of([{"note": "mine"}, *opening, *WRONG]))
                    self.assertEqual(self.harness(3, "shrink", "t", "--output", "t.jsonl", *flags), "")
                    self.assertIn(said, self.errors)
                    self.assertEqual(self.file.read_text(), golden)

    def test_a_crash_at_the_first_request_is_shrunk(self):
        crash = [ask("crash"), reply(in_reply_to=1)]
        self.file.write_text(text_of([ONE, *crash, *WRONG]))
        self.assertEqual(self.harness(0, "shrink", "t", self.node(FRAGILE), *REAL_TIME), text_of(crash))

    def test_a_crash_at_a_restart_is_shrunk_and_not_replaced_by_a_crash_at_the_start(self):
        """The node needs an empty data directory, and gets a directory only if the transcript has a restart."""
        (self.folder / "node.sh").write_text(f'[ "$3" = --data-dir ] && [ ! -e "$4/n1" ] || exit 5; exec {NODE} "$@"')
        self.file.write_text(text_of([ONE, ask("echo", echo=1), reply(in_reply_to=1), {"restart": "n1"}, *WRONG]))
        self.assertEqual(self.harness(0, "shrink", "t", "--node=sh node.sh"), text_of([ONE, {"restart": "n1"}]))

    def test_a_transcript_without_a_start_is_shrunk(self):
        for clock in ["--clock=virtual"], REAL_TIME:
            self.file.write_text(text_of([INIT, {**reply(in_reply_to=1), "dest": "c0"}, {"note": "mine"}, *WRONG]))
            self.assertEqual(self.harness(0, "shrink", "t", *clock).count("\n"), 4)


class Folders(GoldenCase):
    def test_only_the_links_of_bazel_are_not_followed(self):
        taken = "work/t.jsonl", "work/bazel-notes/t.jsonl", "shared/t.jsonl", "single/t.jsonl"
        for name in *taken, "other/t.jsonl":
            (self.folder / name).parent.mkdir(exist_ok=True)
        for link, target in {"bazel-work": "other", "bazel-notes/bazel-bin": "other", "linked": "shared",
                             "bazel-one.jsonl": "single/t.jsonl"}.items():
            (self.folder / "work" / link).symlink_to(self.folder / target)
        for command in ["replay", "--update", "work"], ["review", "--accept", "work"]:
            with self.subTest(command):
                for name in *taken, "other/t.jsonl":
                    self.replay(1, [ONE, *WRONG], name=name)
                self.harness(0, *command)
                self.assertEqual([name for name in taken if "old" in (self.folder / name).read_text()], [])
                self.assertIn("old", (self.folder / "other/t.jsonl").read_text())
        self.assertIn("updated", self.harness(0, "replay", "--update", "work/bazel-work"))


class PendingChanges(GoldenCase):
    def test_each_replay_that_runs_the_nodes_outdates_the_pending_changes(self):
        lines = [ONE, ask("write", key="x", value=1), reply(type="write_ok", commit_index="<any>")]
        faulty = f"--node={NODE} --stock-replies"
        for status, flags in [(0, []), (0, ["--repeat=2"]), (0, ["--update"]), (0, ["--update", "--repeat=2"]),
                              (1, ["--repeat=2", faulty]), (3, ["--node=./mistyped"]), (3, ["--node=./mistyped", "--repeat=2"])]:
            with self.subTest(flags):
                self.replay(1, lines, faulty)
                self.harness(status, "replay", *flags, "t")
                self.assertEqual("no changes are pending" in self.harness(0, "diff"), status != 3)


class Merge(GoldenCase):
    def golden(self, leaders, fields, reads=9):
        """Merges a write to n1, another that the reads depend on, and reads at each node. Returns the expected bodies."""
        for node in THREE["start"]:
            (self.folder / f"{node}.runs").write_text("")
            talk = [(0, {**ask("init", 1, node, node_id=node, node_ids=THREE["start"]), "src": "c0"})]
            for n in (1, 2) if node == "n1" else ():
                talk += [(n, ask("write", n, key="x", value=1)), (n, reply(type="write_ok", in_reply_to=n, commit_index=n))]
            for n in range(2 + int(node[1]), 3 + reads, 3):
                talk += [(n, ask("ryw_read", n, node, key="x", last_write_index=2)), (n, reply(node, type="ryw_read_ok", in_reply_to=n))]
            (self.folder / f"{node}.jsonl").write_text(text_of({**line, "us": 1 + n * 1000 + i} for i, (n, line) in enumerate(talk)))
        node = self.node(ELECTED, f'{leaders} "{fields}"')
        self.file.write_text(self.harness(0, "merge", "--golden", "--repeat=1", *REAL_TIME, node, "n1.jsonl", "n2.jsonl", "n3.jsonl"))
        self.summary = self.errors
        self.harness(0, "replay", "--fail-on-warning", *REAL_TIME, node, "t")
        return [line["body"] for line in self.lines() if line.get("dest") == "c1"]

    def test_a_field_that_comes_and_goes_is_open_in_all_replies_of_its_type(self):
        bodies = self.golden("123", "{**fields, 'waited_ms': 0} if me != leader and 'value' in fields else fields")
        self.assertEqual(bodies[0], {"type": "write_ok", "in_reply_to": 1, "commit_index": 1})
        self.assertEqual(bodies[2:], [{"type": "ryw_read_ok", "in_reply_to": n, "value": 1, "served_by": f"n{n % 3 + 1}", **OPEN}
                                      for n in range(3, 12)])
        self.assertIn("not the same in each run: 6.", self.summary)
        self.assertIn('every "ryw_read_ok" unless they are captured: 1.', self.summary)

    def test_a_value_or_a_capture_stays_although_another_reply_lacks_the_field(self):
        bodies = self.golden("12", "{} if leader == 'n1' and body['msg_id'] in (1, 3) else fields", reads=3)
        self.assertEqual(bodies[1], {"type": "write_ok", "in_reply_to": 2, "commit_index": "$commit_index_2"})
        self.assertEqual([body.get("value") for body in bodies[2:]], [None, 1, 1])

    def test_a_leader_that_changes_only_after_the_first_runs_is_learned_for_all_replies_at_once(self):
        bodies = self.golden("1123", "{**fields, 'leader': leader}", reads=6)
        self.assertEqual({body["leader"] for body in bodies}, {"<any>"})
        self.assertEqual([body["value"] for body in bodies[2:]], [1] * 6)

    def test_tests_with_the_real_clock_stay_apart_even_if_the_clock_reads_0_at_the_start(self):
        """About every second start reads 0."""
        tests = 20
        for test in range(tests):
            subprocess.run([NODE, "--maelstrom", "--data-dir", f"data{test}", "--record", "recorded/"], cwd=self.folder,
                           input=text_of([{"id": 0, **INIT}, ask("echo", echo=test)]), text=True, capture_output=True, check=True)
        self.assertIn(f"test {tests} of {tests} begins", self.harness(0, "merge", "recorded"))


if __name__ == "__main__":
    unittest.main()
