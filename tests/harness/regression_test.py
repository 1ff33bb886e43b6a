#!/usr/bin/env python3
"""Checks the regression test that `harness run` writes after a failure, and the command that replays that test."""
import itertools
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
import raft_mistakes
from run_case import HANG, HARNESS, NODE, ON_DISK, Case, run_command

LEFT_A_TEST = "failure.jsonl failed in"
LOSES_ITS_VALUES = """
    def serve(self, read, waited):
        self.values = {}
        super().serve(read, waited)
"""


class Regression(Case):
    def replay(self, status: int, node: str) -> str:
        """A busy machine may keep a correct node from winning the election that a step needs."""
        return self.harness(status, "replay", "--clock=real", "--strict=false", "--node", node, "harness-run/failure.jsonl")

    def printed_command(self, said: str) -> list[str]:
        return shlex.split(re.search(r" (replay --clock .*)", said)[1])

    def leaves_a_test(self, node: str, *flags: str) -> str:
        """The command that the run prints must fail, and the transcript must pass with correct nodes."""
        said = self.fails(node, "--jobs=2", *flags, shows=LEFT_A_TEST)
        lines = (self.folder / "harness-run/failure.jsonl").read_text().splitlines()
        self.assertLessEqual(len(lines), 30)
        self.assertIn("What went wrong", json.loads(lines[0])["note"])
        command = self.printed_command(said)
        command[command.index("--repeat") + 1] = "1"  # so that the search ends at the first replay that fails
        self.replay_fails(*command[1:])
        self.replay(0, raft_mistakes.plant("followers_stay_silent", self.folder))
        self.harness(0, "replay", "--strict=false", "--node", NODE, "harness-run/failure.jsonl")
        return said

    def raft(self, name: str, *traits: str) -> str:
        """Its elections are slower than the example's, so that a busy machine seldom causes one."""
        return raft_mistakes.plant(name, self.folder, traits) + " 0.6"

    def test_all_mistakes_can_be_planted(self) -> None:
        for name, traits in itertools.product(raft_mistakes.MISTAKES, raft_mistakes.COMBINATIONS):
            self.raft(name, *traits)
            compile((self.folder / f"{name}.py").read_text(), name, "exec")
        self.assertEqual(set(raft_mistakes.SCENARIOS), set(raft_mistakes.MISTAKES))

    def test_six_raft_variants_cover_all_pairs_of_implementation_choices(self) -> None:
        for one, other in itertools.combinations(set(raft_mistakes.TRAITS) - {"all_entries"}, 2):
            self.assertEqual(len({(one in traits, other in traits) for traits in raft_mistakes.COMBINATIONS[1:]}), 4)

    def test_the_example_raft_passes(self) -> None:
        said = self.verdict(0, raft_mistakes.plant("correct", self.folder), "--fail-on-warning")
        self.assertRegex(said, "(?s)PASSED  ryw.*PASSED  lin-kv")

    def test_a_vote_for_a_short_log_leaves_a_test_and_blames_no_partition(self) -> None:
        said = self.leaves_a_test(self.raft("compares_only_last_terms"), "--only=short_log_candidate")
        self.assertNotIn("was cut off", said)

    def test_a_deposed_leader_that_ignores_the_index_leaves_a_test(self) -> None:
        self.leaves_a_test(self.raft("leader_ignores_the_index"), "--only=old_leader")

    def test_both_rival_updates_are_shown(self) -> None:
        (scenario,) = pathlib.Path("harness/run/scenarios").absolute().glob("*_rival_updates.jsonl")
        self.replay_fails("--clock=real", "--node", self.raft("compares_before_appending"), str(scenario),
                          shows="found a wrong reply.*cas_ok.*cas_ok")

    def test_keys_are_read_back_after_a_slow_election(self) -> None:
        wins = 'self.role, self.leader = "leader", self.name'
        forgets = raft_mistakes.RAFT.read_text().replace(wins, wins + "; self.apply(len(self.log)); self.values = {}")
        self.leaves_a_test(f"'{sys.executable}' -S {self.file('forgets.py', forgets)} 2", "--workload=lin-kv",
                           "--only=leader_killed")

    def test_a_failure_under_random_requests_leaves_a_test(self) -> None:
        self.leaves_a_test(self.variant("""
    def apply(self, index):
        before = dict(self.values)
        super().apply(index)
        self.values.update(before)"""), "--nemesis=none")

    def test_the_failed_requests_are_tried_before_the_scenarios_can_use_up_the_time(self) -> None:
        node = self.variant("""
    def serve(self, read, waited):
        self.values = {key: value or None for key, value in self.values.items()}
        super().serve(read, waited)""")
        self.assertIn(LEFT_A_TEST, self.verdict(1, node, "--jobs=1"))
        self.assertIn('"value": ""', (self.folder / "harness-run/failure.jsonl").read_text())

    def test_a_failure_that_does_not_come_again_leaves_no_test(self) -> None:
        (self.folder / "harness-run").mkdir()
        old = self.folder / self.file("harness-run/failure.jsonl", "of an earlier run")
        node = self.variant(f"""
    def serve(self, read, waited):
        if not os.path.exists("{self.folder}/once"):
            os.mkdir("{self.folder}/once")
            self.values = {{}}
        super().serve(read, waited)""")
        self.assertIn("no short transcript", self.verdict(1, node, "--nodes=1"))
        self.assertFalse(old.exists())

    def test_ctrl_c_after_a_wrong_answer_starts_no_search_for_a_test(self) -> None:
        fifo = self.folder / "reached"
        os.mkfifo(fifo)
        node = self.variant(f"""
    def serve(self, read, waited):
        if read["key"] == "lost":
            self.values = {{}}
        if read["key"] == "stuck":
            open("{fifo}", "w").close()
            time.sleep({HANG})
        super().serve(read, waited)""")
        flags = ["--workload=ryw", "--nodes=1", "--jobs=1", "--keep-going"]
        for key in "lost", "stuck":
            requests = ({"src": "c1", "dest": "n1", "body": {"key": key, **body}, "wait_ms": HANG * 1000}
                        for body in ({"type": "write", "value": 1}, {"type": "ryw_read"}))
            lines = {"start": ["n1"]}, {"check": "ryw"}, *requests
            path = self.file(f"{key}.jsonl", "".join(json.dumps(line) + "\n" for line in lines))
            flags += f"--scenario={path}", f"--only={path}"
        with subprocess.Popen([HARNESS, *run_command(node, flags, 60)], cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as run:
            fifo.read_text()
            run.send_signal(signal.SIGINT)
            said = run.communicate(timeout=HANG)[0]
        self.assertEqual(run.returncode, 130, said)
        self.assertIn("did not read its own write", said)
        self.assertNotIn("short transcript", said)

    def test_a_second_workload_that_fails_keeps_the_test_of_the_first(self) -> None:
        node = self.variant(LOSES_ITS_VALUES + """
    def handle(self, src, body):
        if body["type"] != "read":
            return super().handle(src, body)
        self.send(src, {"type": "read_ok", "in_reply_to": body["msg_id"], "value": -1})""")
        self.fails(node, "--nodes=1", "--jobs=2", "--workload=ryw", "--workload=lin-kv", "--keep-going",
                   shows=LEFT_A_TEST + ".*FAILED  lin-kv")
        self.assertIn('"check": "ryw"', (self.folder / "harness-run/failure.jsonl").read_text())

    def test_the_printed_command_fails_even_if_some_replays_miss_the_bug(self) -> None:
        node = self.variant(f"""
    def __init__(self):
        super().__init__()
        self.is_correct = os.listdir("{self.folder}/correct_starts")
        if self.is_correct:
            os.rmdir("{self.folder}/correct_starts/" + self.is_correct[0])
    def serve(self, read, waited):
        if not self.is_correct:
            self.values = {{}}
        super().serve(read, waited)""")
        (self.folder / "correct_starts").mkdir()
        command = self.printed_command(self.fails(node, "--nodes=1", "--jobs=2", shows=LEFT_A_TEST))
        for ticket in "abc":
            (self.folder / "correct_starts" / ticket).mkdir()
        self.assertRegex(self.harness(1, *command), "(?s)7 of 10 runs.*found a wrong reply")

    def test_the_printed_command_passes_a_fixed_node_that_cannot_run_twice_at_a_time(self) -> None:
        node = self.variant(LOSES_ITS_VALUES)
        command = self.printed_command(self.fails(node, "--nodes=1", "--jobs=2", shows=LEFT_A_TEST))
        self.variant(f"""
    def __init__(self):
        super().__init__()
        os.lockf(os.open("{self.folder}/port", os.O_CREAT | os.O_RDWR), os.F_TLOCK, 0)""")
        self.assertIn("10 runs", self.harness(0, *command))

    def test_the_printed_command_replays_only_once_if_clusters_share_their_data(self) -> None:
        node = self.variant(ON_DISK.replace("self.name", f"'{self.folder}/' + self.name") + LOSES_ITS_VALUES)
        command = self.printed_command(self.fails(f"{node} '{self.folder}'", "--nodes=1", "--jobs=2", shows=LEFT_A_TEST))
        self.assertNotIn("--repeat", command)
        self.assertIn("found a wrong reply", self.harness(1, *command))

    def test_a_scenario_of_the_user_is_played(self) -> None:
        self.harness(0, "new", "mine", "--template=checked")
        node = self.variant("    def may_serve(self, read): return read['key'] == 'x' or super().may_serve(read)")
        self.assertRegex(self.leaves_a_test(node, "--nemesis=none", "--scenario=mine.jsonl"), "scenario: +mine.jsonl")


if __name__ == "__main__":
    unittest.main()
