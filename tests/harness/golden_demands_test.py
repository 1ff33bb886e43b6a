#!/usr/bin/env python3
"""Checks the promise of docs/golden.md that an update never demands less unasked.

The transcripts have faked peers, faults, slow replies and two clients. SEED and SIZE choose other transcripts.
"""
import json
import os
import random
import re
import subprocess
import sys
import unittest

from golden_case import ONE, OPEN, REAL_TIME, GoldenCase, ask, reply
from rig.programs import ENVIRONMENT, HARNESS

SEED = int(os.environ.get("SEED", "1"))
SIZE = int(os.environ.get("SIZE", "1"))  # how many transcripts for each change and clock
NODE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "changing_node.py")
START = {"start": ["n1", "n2"], "nodes": ["n1", "n2", "n3"]}
STRICT_UPDATE = "--update", "--fail-on-warning"
WEAK_UPDATE = "--update", "--accept-weaker"
FAULTS = ({"pause": "n2"}, {"resume": "n2"}), ({"hold": "n2"}, {"release": True})
# For each change of the node, what a block must be like so that the change weakens the block's lines.
WEAKENING = {
    "no_gossip": {"gossips": True},
    "smaller_gossip": {"gossips": True, "is_open": True},
    "smaller_reply": {"is_open": True},
    "late_gossip": {"gossips": True, "clients": 1},
    "late_reply": {"clients": 1},
    "waits_for_peer": {"has_fault": True},
}
VARYING = {
    "varying_reply": {},
    "varying_gossip": {"gossips": True},
    "unsteady_field": {"is_open": False},
    "unsteady_order": {"clients": 2, "is_ordered": True},
}
HARMLESS = {
    "none": {},
    "other_reply": {},
    "other_gossip": {"gossips": True},
    "slower": {},
    "new_message": {"is_slow": False},
}


def node(change="none", target=0):
    return f"--node='{sys.executable}' -B -S '{NODE}' {change} {target}"


def put(number, client="c1", **body):
    return {**ask("put", number, **body), "src": client}


def done(number, client="c1", **more):
    return {"src": "n1", "dest": client,
            "body": {"type": "put_ok", "in_reply_to": number, "item": number, "size": 1, **more}}


def gossip(number, **more):
    return {"src": "n1", "dest": "n3", "body": {"type": "gossip", "item": number, "size": 1, **more}}


def block(rng, number, **given):
    """Returns the request `number`, maybe the next one of another client, and their expected lines."""
    has = {name: rng.random() < 0.5 for name in ("gossips", "is_open", "is_slow", "is_ordered", "has_fault")} | given
    more = OPEN if has["is_open"] else {}
    requests = [put(number, **({"gossip": True} if has["gossips"] else {}), ms=30 * has["is_slow"])]
    expected = [gossip(number, **more)] * has["gossips"] + [done(number, **more)]
    if has.get("clients", rng.randint(1, 2)) == 2:
        requests.append(put(number + 1, "c2"))
        expected.append(done(number + 1, "c2", **more))
    lines = requests + [{"any_order": True}] * (not has["is_ordered"]) + expected
    if not has["has_fault"]:
        return lines
    begin, end = rng.choice(FAULTS)
    return [begin, *lines, end, {"advance_ms": 50}]


def transcript(rng, given):
    """Returns the lines, and the msg_id of the request whose block is as given."""
    target = rng.choice([10, 20])
    blocks = [block(rng, number, **(given if number == target else {})) for number in (10, 20)]
    return [START, *blocks[0], *blocks[1], put(30), done(30)], target


def warnings_in(said):
    return re.findall(r"t\.jsonl:(\d+): warning: (.*?)\. If you do not mean that", said)


class Property(GoldenCase):
    def cases(self, changes):
        for change, given in changes.items():
            for number in range(SIZE):
                (self.folder / "runs").write_text("")
                yield change, *transcript(random.Random(f"{SEED} {self.id()} {change} {number}"), given)

    def check_warns(self, changes, *clock):
        """Each of these changes fails the old transcript, and an update can only accept it by demanding less."""
        for change, lines, target in self.cases(changes):
            with self.subTest(change, lines=lines):
                self.file.write_text("".join(json.dumps(line) + "\n" for line in lines))
                update = subprocess.run([HARNESS, "replay", *WEAK_UPDATE, *clock, node(change, target), "t.jsonl"],
                                        cwd=self.folder, env=ENVIRONMENT, capture_output=True, text=True, check=False)
                if not clock:
                    self.assertEqual(update.returncode, 0, update.stdout)
                    self.assertNotEqual(self.lines(), lines)
                # With the real clock, a busy machine may miss the short timeout, and the update then fails.
                self.assertTrue(self.lines() == lines or warnings_in(update.stdout), update.stdout)

    def check_quiet(self, *clock):
        for change, lines, target in self.cases(HARMLESS):
            with self.subTest(change, lines=lines):
                self.replay(0, lines, *STRICT_UPDATE, *clock, node(change, target))
                updated = self.lines()
                self.assertEqual(updated == lines, change in ("none", "slower"))
                if updated != lines:
                    self.harness(0, "replay", "t", *STRICT_UPDATE, *clock, node(change, target))
                    self.assertEqual(self.lines(), updated)

    def test_a_weaker_line_gets_a_warning_with_the_virtual_clock(self):
        self.check_warns(WEAKENING)

    def test_a_weaker_line_gets_a_warning_with_the_real_clock(self):
        self.check_warns(WEAKENING, "--clock=real", "--timeout-ms=300")

    def test_a_line_that_must_fit_varying_runs_gets_a_warning(self):
        self.check_warns(VARYING, *REAL_TIME)

    def test_a_change_that_demands_as_much_gets_no_warning_with_the_virtual_clock(self):
        self.check_quiet()

    def test_a_change_that_demands_as_much_gets_no_warning_with_the_real_clock(self):
        self.check_quiet(*REAL_TIME)

    def test_a_request_can_be_deleted_without_a_warning(self):
        for number in range(6 * SIZE):
            lines, target = transcript(random.Random(f"{SEED} {number}"), {"has_fault": False})
            edited = [line for line in lines if line.get("body", {}).get("msg_id") != target]
            with self.subTest(lines=edited):
                self.replay(0, edited, *STRICT_UPDATE, node())
                self.assertEqual([line for line in self.lines() if "any_order" not in line],
                                 [line for line in edited
                                  if "any_order" not in line and line.get("body", {}).get("item") != target])


class Warnings(GoldenCase):
    LINES = (START, {"pause": "n2"}, put(1, gossip=True), gossip(1, **OPEN), done(1), {"resume": "n2"}, {"advance_ms": 50},
             put(2), done(2))

    def test_a_warning_says_what_is_lost_and_stops_a_strict_update(self):
        for change, text in {
            "no_gossip": "the change removes the expected gossip to n3 below this line",
            "smaller_gossip": "with the change, the test no longer checks body.size in the gossip to n3 below this line",
            "late_gossip": "with the change, the gossip to n3 below this line no longer has to come before line 6",
            "waits_for_peer": "with the change, the reply to this request no longer has to come before line 6",
        }.items():
            with self.subTest(change):
                self.assertEqual(warnings_in(self.replay(1, self.LINES, *STRICT_UPDATE, node(change, 1))), [("3", text)])
                self.assertEqual(self.lines(), [*self.LINES])
                for status, *command in (1, "replay", node(change, 1)), (1, "review", "--accept"), (0, "review", "--accept-weaker"):
                    self.assertEqual(warnings_in(self.harness(status, *command, "t")), [("3", text)])
                self.harness(0, "replay", "t", *STRICT_UPDATE, node(change, 1))

    def test_a_message_to_a_peer_that_has_only_wildcards_is_not_dropped_silently(self):
        for body in "<any>", {"item": 1, **OPEN}:
            lines = [START, put(1, gossip=True), {"src": "n1", "dest": "<any>", "body": body}, done(1), put(2), done(2)]
            with self.subTest(body=body):
                self.replay(0, lines, *STRICT_UPDATE, node())
                self.assertTrue(warnings_in(self.replay(1, lines, *STRICT_UPDATE, node("no_gossip", 1))))

    def test_a_deleted_request_excuses_only_its_own_messages(self):
        lines = [START, put(1, gossip=True), gossip(1), done(1), gossip(2), done(2), put(3, gossip=True), gossip(3), done(3)]
        for target, line in (1, "2"), (3, "7"):
            said = self.replay(1, lines, *STRICT_UPDATE, node("no_gossip", target))
            self.assertEqual([number for number, _ in warnings_in(said)], [line])

    def test_a_paragraph_below_a_peers_reply_may_lose_its_request(self):
        begin = [START, put(1), done(1), {"src": "n3", "dest": "n1", "body": {"type": "gossip_ok", "in_reply_to": 1}}]
        for status, blank in (0, "\n"), (1, ""):
            self.file.write_text("".join(json.dumps(line) + "\n" for line in begin) + blank + json.dumps(gossip(2)) + "\n")
            self.harness(status, "replay", "t", *STRICT_UPDATE, node())

    def test_a_request_can_be_moved_down_without_its_lines(self):
        self.replay(0, [START, gossip(1), done(1), put(2), done(2), put(1, gossip=True)], *STRICT_UPDATE, node())
        self.assertEqual(self.lines(), [START, put(2), done(2), put(1, gossip=True), gossip(1), done(1)])

    def test_only_the_own_reply_of_a_raw_line_gets_a_warning(self):
        lines = [START, put(3), done(3), {"raw": json.dumps(put(1)), "to": "n1"}, done(1), done(2)]
        self.replay(0, lines, *STRICT_UPDATE, node())
        said = self.replay(1, self.lines(), *STRICT_UPDATE, node("late_reply", 1))
        self.assertEqual(warnings_in(said), [("4", "the change removes the expected put_ok to c1 below this line")])

    def test_an_exit_that_no_longer_comes_gets_a_warning(self):
        said = self.replay(1, [START, put(1), done(1), {"exit": {"node": "n1", "status": 0}}], *STRICT_UPDATE, node())
        self.assertEqual(warnings_in(said), [("2", "the change removes the expected exit below this line")])

    def test_a_reply_without_in_reply_to_is_known_as_a_reply(self):
        for loose in reply(type="put_ok"), reply(size=1), {**reply(), "body": "<any>"}:
            with self.subTest(loose):
                self.replay(0, [START, put(1), loose, loose], *STRICT_UPDATE, node())
                said = self.replay(1, [START, put(1), loose, put(2), done(2)], *STRICT_UPDATE, node("late_reply", 1))
                self.assertIn("no longer has to come before line 4", said)


class RealClock(GoldenCase):
    def test_removing_a_group_leaves_the_order_of_later_replies(self):
        kept = [put(3), put(4), done(3), done(4)]
        self.replay(0, [START, {"any_order": True}, done(1), done(2), *kept], *STRICT_UPDATE, *REAL_TIME, node())
        self.assertEqual(self.lines(), [START, *kept])

    def test_replies_that_move_up_keep_their_order(self):
        lines = [START, put(1), put(2), {"advance_ms": 300}, put(3), done(1), done(2), done(3)]
        self.replay(0, lines, *STRICT_UPDATE, *REAL_TIME, node())
        self.assertCountEqual(self.lines(), lines)

    def test_a_slow_reply_stays_in_its_place_after_another_line_has_timed_out(self):
        kept = [put(1, ms=450), done(1), put(2), done(2)]
        self.replay(0, [START, gossip(9), done(9), *kept], *STRICT_UPDATE, "--clock=real", "--timeout-ms=4000", node())
        self.assertEqual(self.lines(), [START, *kept])

    def test_an_update_fails_if_a_reply_comes_only_after_the_timeout(self):
        lines = [START, put(1, ms=1200), done(1)]
        # The second run never replies, so that a stalled harness cannot take the reply for punctual.
        (self.folder / "runs").write_text(".")
        said = self.replay(1, lines, "--update", "--clock=real", "--timeout-ms=800", node("unsteady_order", 1))
        self.assertIn("was not updated", said)
        self.assertEqual(self.lines(), lines)

    def test_an_unanswered_request_gets_time_unless_a_line_waits(self):
        silence = {"unanswered": {"src": "c1", "dest": "n1", "msg_ids": [1]}}
        for between in [], [{"advance_ms": 0}], [{"in_turn": True}, {"note": ""}]:
            with self.subTest(between):
                self.replay(1, [START, {"advance_ms": 1}, put(1, ms=200), *between, silence], *REAL_TIME, node())
        strict = "--fail-on-warning", *REAL_TIME
        self.replay(0, [START, put(1, ms=600_000), {"advance_ms": 1}, silence], *strict, node())
        self.replay(0, [START, ask("unknown"), put(2), done(2), silence], *strict, node())
        self.replay(0, [ONE, ask("unknown"), silence], *strict, node())


if __name__ == "__main__":
    unittest.main()
