#!/usr/bin/env python3
"""Replays transcripts with roles, held messages and the history checker."""
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

from harness_case import HarnessCase
from rig.programs import HARNESS, NODE

SCENARIOS = pathlib.Path("harness/run/scenarios").absolute()
EXAMPLES = pathlib.Path("examples/ryw_nodes").absolute()

START = {"start": ["n1", "n2", "n3"]}
ROLES = {"roles": ["$L", "$A", "$B"]}
CHECK = {"check": "ryw"}
REAL_TIME = ["--clock=real", "--timeout-ms=60000"]


def ask(node, kind, **body):
    return {"src": "c1", "dest": node, "body": {"type": kind, **body}}


def expect(node, **body):
    return {"src": node, "dest": "c1", "body": {**body, "...": "<any>"}}


def example(name):
    return [*REAL_TIME, "--node", f"'{sys.executable}' -B -S '{EXAMPLES / name}'"]


WRITE = {**ask("$L", "write", key="x", value="new"), "wait_ms": 60_000}
READ = ask("$L", "ryw_read", key="x")
LENIENT = "--strict=false"
BEHIND = [START, CHECK, ROLES, {"hold": "$A"}, WRITE, ask("$A", "ryw_read", key="x")]
AWAITS_THE_READ = [*BEHIND[:-1], {**BEHIND[-1], "wait_ms": 60_000}]

# After three writes, it sends n2 their values in one go. Every reply says how many of those have arrived.
SENDS_BATCHES = """
import json, os, sys
values, arrived = [], 0
for message in map(json.loads, sys.stdin):
    body, out = message["body"], []
    if body["type"] == "batch":
        arrived += 1
        continue
    if body["type"] == "write":
        values.append(body["value"] if sys.argv[1] == "plain" else "hidden")
        if len(values) == 3:
            out = [("n2", {"type": "batch", "value": values[i]}) for i in (1, 0, 1, 2)]
    out.append((message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "commit_index": 1, "arrived": arrived}))
    os.write(1, "".join(json.dumps({"src": message["dest"], "dest": dest, "body": body}) + "\\n" for dest, body in out).encode())
"""


class Transcripts(HarnessCase):
    def replay(self, status, lines, *flags):
        self.file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        return self.harness(status, "replay", *flags, self.file.name)

    def lines(self):
        return [json.loads(line) for line in self.file.read_text().splitlines()]

    def test_tidemark_carries_out_every_step_of_every_scenario(self):
        for node in NODE, f"{NODE} --maelstrom":
            self.assertNotIn("not carried out", self.harness(0, "replay", "--fail-on-warning", "--node", node, SCENARIOS))

    def test_each_scenario_leaves_room_for_a_note_and_a_latency(self):
        """The line with the rule is not copied into the test of a failure."""
        too_long = [path.name for path in SCENARIOS.iterdir() if len(path.read_text().splitlines()) > 29]
        self.assertEqual(too_long, ["30_acknowledgement_of_an_old_term.jsonl"])  # it needs four elections

    def test_each_scenario_is_listed_and_printed_by_its_name_and_states_its_rule(self):
        names = [line.split()[0] for line in self.harness(0, "run", "--list-scenarios").splitlines()]
        for name, path in zip(names, sorted(SCENARIOS.iterdir()), strict=True):
            text = self.harness(0, "run", "--print-scenario", name)
            self.assertEqual(text, path.read_text())
            self.assertRegex(json.loads(text.splitlines()[1])["note"], r"^Rule: .* of the Raft paper\)\.$")
        self.harness(2, "run", "--print-scenario", "nothing")

    def test_a_pass_with_the_default_node_says_which_node_it_was(self):
        self.assertNotIn("own node", self.replay(0, BEHIND))
        environment = {name: value for name, value in os.environ.items() if name != "HARNESS_NODE"}
        said = subprocess.run([HARNESS, "replay", self.file], capture_output=True, text=True, check=True, env=environment)
        self.assertIn("This tested Tidemark's own node", said.stdout)

    def test_a_typed_index_gets_a_warning(self):
        lines = [START, CHECK, ROLES, WRITE, ask("$A", "ryw_read", key="x")]
        self.assertNotIn("warning", self.replay(0, lines))
        lines.append(ask("$A", "ryw_read", key="x", last_write_index=999))
        self.assertRegex(self.replay(1, lines), "t.jsonl:6: warning: .*last_write_index is not sent")

    def test_a_typed_index_is_sent_if_the_reply_is_expected(self):
        self.replay(0, [*BEHIND[:3], WRITE, READ, ask("$L", "ryw_read", key="x", last_write_index=999), expect("$L", code=22)])

    def test_a_ryw_read_carries_the_index_of_a_cas_or_a_delete(self):
        for update, reply in (ask("$L", "cas", key="x", to=2, **{"from": "new"}), {"value": 2}), (ask("$L", "delete", key="x"), {"code": 20}):
            self.replay(0, [*BEHIND[:3], WRITE, {"advance_ms": 500}, {"hold_entries": "$A"}, update,
                            ask("$A", "ryw_read", key="x"), expect("$A", served_by="$L", **reply), ask("$B", "read", key="x")])

    def test_a_failure_names_the_line_of_the_wrong_read(self):
        lines = [*AWAITS_THE_READ, ask("$L", "write", key="y", value=1), {"release": True}]
        self.assertIn("t.jsonl:6: the checker has found", self.replay(1, lines, *example("ignores_index.py")))

    def test_a_verdict_does_not_call_a_fault_active_that_has_ended_in_another_way(self):
        ended = [{"hold": ["$L", "$B"]}, {"pause": "$B"}, {"release": "$B"}, {"resume": "$B"}]
        said = self.replay(1, [*BEHIND[:3], *ended, *AWAITS_THE_READ[3:]], *example("ignores_index.py"))
        self.assertEqual(re.findall(r"from [\d.]+ s: (.*)", said), ["messages between n2 and the other nodes are held"])

    def test_roles_name_the_real_leader_before_and_after_an_election(self):
        for seed, fault in enumerate([{"kill": "$L"}, {"pause": "$L"}, {"hold": "$L"}, {"partition": [["$L"]]}] * 2):
            self.replay(0, [{**START, "seed": seed}, ROLES, ask("$A", "status", msg_id=1), expect("$A", leader="$L"), fault,
                            {"roles": ["$M", "$F"], "among": ["$A", "$B"]},
                            ask("$F", "status", msg_id=2), expect("$F", leader="$M")])

    def test_a_drop_begins_right_after_the_message_that_completes_the_writes(self):
        node = self.file.with_name("node.py")
        node.write_text(SENDS_BATCHES)
        link = ["n1", "n2"]
        for values, writes, arrived in ("plain", 1, 2), ("plain", 2, 3), ("hidden", 1, 4):
            self.replay(0, [START, CHECK, {"hold": link}, {"burst": 3, "to": "n1"}, {"await": link}, {"release": link},
                            {"drop": link, "after_writes": writes}, ask("n2", "write", key="x", value="new"),
                            expect("n2", arrived=arrived), ask("n2", "ryw_read", key="y")],
                        *REAL_TIME, "--node", f"'{sys.executable}' '{node}' {values}")

    def test_the_elect_command_can_make_any_node_the_leader(self):
        for size, node in (3, "$L"), (3, "$A"), (3, "$B"), (4, "$B"), (5, "$A"):
            start = {"start": [f"n{number + 1}" for number in range(size)]}
            self.replay(0, [start, CHECK, ROLES, WRITE, READ, {"elect": node}, ask(node, "status", msg_id=1), expect(node, leader=node)])

    def test_replay_reports_an_expected_leader_change_that_does_not_happen(self):
        begin = [START, CHECK, ROLES, WRITE, READ, {"await_leader": "$L"}]
        for step, words in [({"await_leader": "$A"}, "n1 was elected instead of n2"),
                            ({"drop": ["$A", "$B"], "once_elected": True}, "n1 was elected instead of n2")]:
            self.assertRegex(self.replay(0, [*begin, step], LENIENT), f"t.jsonl:7: {words}.* not carried out")
        # The election timeout is so long that n1 does not step down when its followers fall silent.
        patient = {**START, "args": ["--election-timeout-ms", "8000", "9000"]}
        self.assertIn("n1 did not step down", self.replay(1, [patient, *begin[1:], {"await_step_down": "$L"}]))

    def test_replay_reports_that_it_could_not_cause_a_split_vote_if_a_candidate_campaigns_again(self):
        split = [START, CHECK, ROLES, WRITE, {"advance_ms": 100}, {"split_vote": ["$A", "$B"]}]
        self.replay(0, [*split, {"read_back": True}], "--strict")
        late = [{"advance_ms": 5000}, {"read_back": True}]
        self.assertIn("campaigned again", self.replay(1, [*split, *late]))
        old_heartbeats = [{"release": ["$L", "$A"]}, {"release": ["$L", "$B"]}]
        self.assertIn("campaigned again", self.replay(1, [*split, *old_heartbeats, *late]))

    def test_replay_reports_that_it_could_not_cause_a_split_vote_if_only_one_node_campaigns(self):
        """$A misses a write, so $B refuses $A's pre-vote, and only $B starts a real election."""
        lines = [START, CHECK, ROLES, {"partition": [["$A"]]}, WRITE, {"heal": True}, {"split_vote": ["$A", "$B"]}]
        self.assertIn("n2 and n3 did not stay candidates of one term", self.replay(1, [*lines, {"read_back": True}]))

    def test_awaiting_a_new_message_ignores_messages_intercepted_earlier(self):
        link = ["$L", "$A"]
        held = [START, CHECK, ROLES, WRITE, READ, {"hold": link}, {"advance_ms": 100}, {"pause": "$L"}]
        self.replay(0, [*held, {"await": link}], "--strict")
        self.assertIn("sent nothing", self.replay(1, [*held, {"await": link, "new": True}], "--strict"))

    def test_a_paused_node_answers_when_it_is_resumed(self):
        paused = [START, {"pause": "n1"}, ask("n1", "echo", msg_id=1, echo=1), {"advance_ms": 100}]
        self.assertIn("not answered", self.replay(1, paused))
        self.replay(0, [*paused, {"resume": "n1"}, expect("n1", echo=1)])

    def test_a_missing_election_fails_unless_the_user_allows_it_and_no_expected_line_follows(self):
        lines = [START, CHECK, ROLES, WRITE, READ, {"roles": ["$M"], "among": ["$A", "$B"]}]
        self.assertRegex(self.replay(0, lines, LENIENT), "t.jsonl:6: no leader among n2, n3 .* not carried out")
        self.replay(1, lines)
        self.replay(1, [*lines, ask("$M", "echo", msg_id=1, echo=1), expect("$M", echo=1)], LENIENT)

    def test_silence_is_no_violation_unless_nothing_was_served(self):
        self.replay(0, BEHIND, *example("right.py"))
        self.assertIn("no request was served", self.replay(1, [START, CHECK, ROLES, {"hold": True}, WRITE]))
        self.replay(1, [CHECK])

    def test_neither_update_nor_review_accepts_a_violation(self):
        lines = [*BEHIND, expect("$A", value="new")]
        for flags in [], ["--update"]:
            self.assertIn("did not read its own write", self.replay(1, lines, *flags, *example("ignores_index.py")))
            self.assertEqual(self.lines(), lines)
            self.assertEqual(list(self.file.parent.iterdir()), [self.file])

    def test_a_hold_is_suspected_for_a_mismatch_but_not_for_what_the_checker_finds(self):
        self.assertIn("hold_entries", self.replay(1, [*AWAITS_THE_READ, expect("$A", value="new")]))
        self.assertNotIn("hold_entries", self.replay(1, [*AWAITS_THE_READ, expect("$A")], *example("ignores_index.py")))
        self.assertNotIn("hold_entries", self.replay(1, [START, CHECK, ROLES, {"hold": "$L"}, {"pause": "$L"}, WRITE]))

    def test_expected_lines_and_never_still_count(self):
        lines = [START, CHECK, ROLES, WRITE, ask("$A", "ryw_read", key="x")]
        self.replay(0, [*lines, expect("$A", served_by="$A")])
        self.assertIn("a different message", self.replay(1, [*lines, expect("$A", value="other")]))
        self.assertIn("must never come", self.replay(1, [*lines[:3], {"never": expect("$A", value="new")}, *lines[3:]]))

    def test_update_mentions_a_race_and_in_turn_ends_it(self):
        requests = [ask("n2", "write", msg_id=1, key="x", value=1), ask("n1", "read", msg_id=2, key="x")]
        self.assertIn("in_turn", self.replay(0, [START, *requests], "--update"))
        self.assertNotIn("in_turn", self.replay(0, [START, {"in_turn": True}, *requests], "--update"))
        self.assertEqual([line["body"]["type"] for line in self.lines()[2:]], ["write", "write_ok", "read", "read_ok"])

    def test_update_mentions_only_the_first_race_and_no_request_that_cannot_race(self):
        write, read = ask("n1", "write", msg_id=1, key="x", value=1), ask("n1", "read", msg_id=2, key="x")
        self.assertRegex(self.replay(0, [START, write, read, ask("n1", "write", msg_id=3, key="x", value=2)], "--update"),
                         "line 3 is sent before")
        for lines in [write, {"advance_ms": 1000}, read], [ask("n1", "txn", msg_id=n, txn=[["w", n, n]]) for n in (1, 2)]:
            self.assertNotIn("in_turn", self.replay(0, [START, *lines], "--update"))

    def test_a_read_back_asks_a_silent_node_for_only_one_batch_of_keys(self):
        writes = [{**ask("n1", "write", key=number, value=1), "src": f"c{number}"} for number in range(1, 41)]
        said = self.replay(0, [START, CHECK, ROLES, {"hold": "n3"}, *writes, {"read_back": ["n1", "n3"]}], "--trace")
        times = re.findall(r'(\d+) ms → .*"src": "c\d+", "dest": "n3".*"ryw_read"', said)
        self.assertEqual(len(times), 32)

    def test_update_expects_a_reply_from_the_role_that_was_asked(self):
        self.replay(0, [START, ROLES, ask("$B", "echo", msg_id=1, echo=1)], "--update")
        self.assertEqual(self.lines()[-1]["src"], "$B")

    def test_what_the_checker_would_misjudge_is_refused(self):
        again = ask("$L", "write", key="x", value=1, msg_id=1)
        for line, words in [(ask("$L", "txn", txn=[]), "knows only"), (ask("$L", "write", key="x", value=None), "null"),
                            (ask("$L", "write", key="x", value="$L"), "twice"),
                            (ask("$L", "write", key="x", value=1, ttl_ms=5), "ttl_ms"), (again, "msg_id 1 already"),
                            (CHECK, "once"), ({"roles": ["L"]}, "captures"), ({"hold": "n9"}, "not a node"),
                            ({"if_served": "c9"}, "no request"), ({"drop": ["$L", "$A"], "after_writes": 0}, "at least 1"),
                            ({"drop": ["$L", "$A"], "after_writes": 2}, "burst"), ({"split_vote": ["$A"]}, "two nodes"),
                            ({"await_step_down": "$L"}, "await_leader"), ({"elect": "n9"}, "not a node"),
                            ({"drop": ["$L", "$A"], "once_elected": True}, "await_leader")]:
            self.assertRegex(self.replay(2, [START, CHECK, ROLES, again, line]), f"t.jsonl:5: .*{words}")
        self.assertIn("needs", self.replay(2, [START, {"read_back": True}]))


if __name__ == "__main__":
    unittest.main()
