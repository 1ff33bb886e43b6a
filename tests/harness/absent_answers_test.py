#!/usr/bin/env python3
"""Checks what `harness run` makes of absent answers, untrue fields and nodes without elections."""
import json
import os
import re
import sys
import unittest

sys.dont_write_bytecode = True
import slips
from run_case import EXAMPLES, HARNESS, Case, run_command

RYW = ["--workload=ryw", "--hold=500ms", "--time-limit=0.1", "--strict=false"]
LAG, CALM = [*RYW, "--nemesis=lag"], [*RYW, "--nemesis=none"]
START = [{"start": ["n1", "n2", "n3"]}, {"check": "ryw"}]
ONE_NODE = '{"start": ["n1"]}\n{"check": "ryw"}\n{"roles": ["$L"]}\n{"read_back": true}\n'

# It waits for as long as it takes, but forgets a read at the moment when the write arrives.
FORGETS_AT_WAKE_UP = """
    wait = 1e9
    def look_at_reads(self):
        for _, read in self.reads:
            read["behind"] = read.get("behind") or not self.may_serve(read)
        super().look_at_reads()
    def serve(self, read, waited):
        if not read["behind"]:
            super().serve(read, waited)
"""

# With error 10, the harness gives up without waiting for its time limit.
REFUSES_READS = """
    asked = []  # the index of each read
    def serve(self, read, waited):
        index = read["last_write_index"]
        self.asked.append(index)
        self.reply(read, type="error", code=10) if {when} else super().serve(read, waited)
"""

# A thread fails deep in its stack, and the node goes on logging.
LOSES_A_THREAD = """
    def __init__(self):
        import threading
        super().__init__()
        def work(depth):
            return [work(depth - 1) for _ in [0]] if depth else {}["the cause"]
        thread = threading.Thread(target=work, args=[20])
        thread.start()
        thread.join()
        print("routine\\n" * 100, file=sys.stderr)
"""

COUNTS_FROM_ZERO = """
    def reply(self, request, **body):
        if "commit_index" in body:
            body["commit_index"] -= 1
        super().reply(request, **body)
"""

PRETENDS_TO_REDIRECT = """
    def stop_waiting(self, read, _):
        self.reply(read, type="ryw_read_ok", value=self.values.get(json.dumps(read["key"])), served_by=self.leader,
                   reason="follower_behind_redirected_to_leader")
"""


def request(client, node, kind, **body):
    return {"src": client, "dest": node, "body": {"type": kind, **body}, "wait_ms": 60_000}


def write(key, value):
    return request("c1", "n1", "write", key=key, value=value)


class Transcribing(Case):
    def transcript(self, *lines):
        return self.file("t.jsonl", "".join(json.dumps(line) + "\n" for line in [*START, *lines]))

    def replay(self, status, methods, *lines):
        return self.harness(status, "replay", "--clock=real", "--timeout-ms=60000", "--node", self.variant(methods),
                            self.transcript(*lines))


class Slips(Case):
    """Tests one slip for each kind of fault. slips.py tests all."""

    def test_a_slip_of_each_kind_is_reported_for_what_it_is(self):
        all_slips = list(slips.slips())
        for fault, change, flags, words in [
            ("crash", r"serve: self.values.get.* -> self.values\[", CALM, "^NOT TESTED .* exited with status 1"),
            ("stale", "apply: self.values.* -> pass", [*CALM, "--jobs=2"], "^FAILED .* did not read its own write"),
            ("silent", "stop_waiting: .* -> pass", LAG, "^NOT TESTED .* never answered a ryw_read"),
            ("dropped", r"handle: self.send\(self.leader, body\) -> pass", CALM, r"^FAILED .* ignores a kind of request\. 1 warning\."),
            ("twice", "commit: self.writes.pop.* -> self.writes.get", CALM, r"^PASSED .* 1 warning\."),
            ("untrue", r"look_at_reads: .* -> time.monotonic\(\) \+ since", CALM, r"^PASSED .* 1 warning\."),
        ]:
            with self.subTest(fault):
                (slip,) = (one for one in all_slips if re.match(change, one.change))
                self.assertEqual(slips.fault_of(slip.program), fault)
                status, verdict = slips.run(slip.program, [*flags, "--init-seconds=60"], HARNESS)
                self.assertRegex(verdict, words)
                self.assertTrue(slips.is_reported(fault, status, verdict))

    def test_the_simulation_finds_no_fault_in_the_right_node(self):
        self.assertEqual(slips.fault_of(slips.RIGHT.read_text()), "none")


class Silence(Case):
    def test_a_follower_that_forgets_a_read_when_the_write_arrives_is_not_tested(self):
        said = self.verdict(3, self.variant(FORGETS_AT_WAKE_UP), *LAG)
        self.assertRegex(said, "(?s)never answered a ryw_read for which it was behind.*none was lost.*no answer")

    def test_a_node_that_acknowledges_only_one_write_is_not_tested(self):
        node = self.variant("""
    def write(self, request):
        if self.log:
            return self.reply(request, type="error", code=10)
        super().write(request)""")
        # The long latency makes the clients patient, so they do not miss the only acknowledgement.
        self.assertIn("but no second one", self.verdict(3, node, *CALM, "--nodes=1", "--latency=5000"))

    def test_a_node_that_serves_the_newest_write_never_or_only_once_is_not_tested(self):
        for when in "index == self.applied", "index == self.applied and self.asked.count(index) > 1":
            said = self.verdict(3, self.variant(REFUSES_READS.format(when=when)), "--nodes=1", "--latency=5000")
            self.assertRegex(said, "(?s)^NOT TESTED .* of the newest write until another write followed.*>=")
            self.assertNotIn("-w lin-kv", said)

    def test_a_node_may_once_need_another_write_as_after_an_election(self):
        self.verdict(0, self.variant(REFUSES_READS.format(when="self.applied == self.asked[0]")), *CALM, "--nodes=1")

    def test_no_follower_is_kept_behind_unless_lag_is_among_the_faults(self):
        self.assertIn("Faults: none.", self.verdict(0, self.variant("    pass"), *CALM))

    def test_a_node_for_lin_kv_gets_no_ryw_read(self):
        node = self.variant("""
    def handle(self, src, body):
        assert body["type"] != "ryw_read" or src in self.names
        super().handle(src, {**body, "type": "ryw_read"} if body["type"] == "read" else body)
    wait = 0
    def may_serve(self, _):
        return self.name == self.leader
    def serve(self, read, _):
        value = self.values.get(json.dumps(read["key"]))
        self.reply(read, type="error", code=20) if value is None else self.reply(read, type="read_ok", value=value)""")
        self.verdict(0, node, "--workload=lin-kv", *LAG[1:])

    def test_a_follower_that_only_waits_gets_no_warning(self):
        said = self.verdict(0, self.variant("    wait = 1e9"), *LAG, "--fail-on-warning")
        self.assertNotIn("warning", said)

    def test_a_crash_at_a_missing_key_is_shown_even_if_only_followers_have_it(self):
        node = self.variant("""
    def serve(self, read, waited):
        if self.name == "n3" and not read["last_write_index"]:
            dict(self.log)[read["key"]]
        super().serve(read, waited)""")
        self.assertRegex(self.verdict(3, node, *LAG), "(?s)n3 exited.*KeyError")
        self.assertNotIn("one cluster", self.progress)

    def test_silence_at_a_missing_key_is_not_taken_for_shared_files(self):
        node = self.variant("""
    def serve(self, read, waited):
        if json.dumps(read["key"]) in self.values:
            super().serve(read, waited)""")
        # The harness waits longer for a leader if --hold is long, so a stalled node does not end the search.
        flags = [flag for flag in CALM if not flag.startswith("--hold")]
        said = self.verdict(1, node, *flags, "--hold=2s", "--nodes=1", "--scenario", self.file("one.jsonl", ONE_NODE))
        self.assertIn("ryw_read of a missing key unanswered", said)
        self.assertNotIn("one cluster", self.progress)

    def test_a_crash_in_only_the_second_cluster_is_shown(self):
        node = self.variant(f"""
    def serve(self, read, waited):
        with open("{self.folder}/readers", "a+") as readers:
            print(os.getpid(), file=readers)
            readers.seek(0)
            if list(dict.fromkeys(readers.read().split()))[1:] == [str(os.getpid())]:
                sys.exit("a damaged file")
        super().serve(read, waited)""")
        said = self.verdict(0, node, *CALM, "--nodes=1", "--scenario", self.file("one.jsonl", ONE_NODE))
        self.assertRegex(self.progress, "(?s)a damaged file.*only one cluster")
        self.assertIn("In a second cluster, n1 exited", said)


class Warnings(Transcribing):
    def test_a_warning_has_an_example_and_fails_only_on_request(self):
        node = self.variant("""
    def reply(self, request, **body):
        if "served_by" in body:
            body.update(served_by=self.leader, reason="follower_behind_redirected_to_leader")
        super().reply(request, **body)""")
        # A warning needs three reads during which the leader is silent. Heartbeats begin with the first write.
        read = request("c1", "n2", "ryw_read", key="x")
        path = self.transcript(read, read, read, write("x", "new"), read)
        flags = *RYW, f"--scenario={path}", f"--only={path}"
        said = self.verdict(0, node, *flags, "--junit=results.xml")
        self.assertRegex(said, r"warning: \d+ replies have a served_by .*\n.*for example.*\n.*ryw_read.*\n.*ryw_read_ok")
        self.assertRegex(said, r"warning: \d+ replies have a reason ")
        for line in 0, -1:
            self.assertIn(" 2 warnings.", said.splitlines()[line])
        self.assertIn("have a served_by", (self.folder / "results.xml").read_text())
        self.assertIn("No answer was wrong", self.verdict(1, node, *flags, "--fail-on-warning"))
        self.assertFalse((self.folder / "harness-run/failure.jsonl").exists())

    def test_a_warning_about_a_scenario_counts(self):
        path = self.transcript(write("x", "new"), request("c1", "n1", "ryw_read", key="x", last_write_index=7))
        said = self.verdict(3, self.variant("    pass"), *RYW, f"--scenario={path}", f"--only={path}")
        self.assertRegex(said, "(?s)checks less than it says.*warning: t.jsonl:4: .*last_write_index")

    def test_a_second_reply_that_differs_fails(self):
        node = self.variant("""
    def serve(self, read, waited):
        super().serve(read, waited)
        self.reply(read, type="ryw_read_ok", value="never written")""")
        self.assertRegex(self.verdict(1, node, *CALM, "--nodes=1"), "(?s)two different replies.*never written")

    def test_a_warning_does_not_replace_the_verdict_on_a_crash(self):
        flags = *RYW, "--scenario", self.transcript(write("x", "never read")), "--fail-on-warning"
        self.assertIn("1 warning.", self.verdict(3, self.variant("    def write(self, _): sys.exit(1)"), *flags))

    def test_a_warning_is_shown_once_for_both_workloads_and_for_a_scenario_that_is_named_twice(self):
        path = self.transcript(write("x", "never read"))
        said = self.verdict(3, self.variant("    def write(self, _): sys.exit(1)"), "--workload=ryw", "--workload=lin-kv",
                            "--keep-going", f"--scenario={path}", f"--scenario={path}")
        self.assertEqual((said.count("nothing is read"), self.progress.count("nothing is read")), (1, 1))
        self.assertNotIn("In all", said)

    def test_a_wrong_answer_is_shown_without_warnings(self):
        node = self.variant("""
    def serve(self, read, waited):
        self.reply(read, type="ryw_read_ok", value=None)""")
        said = self.verdict(1, node, *CALM, "--nodes=1", "--jobs=2", "--scenario", self.transcript(write("x", "never read")))
        self.assertNotIn("warning", said)

    def test_a_report_that_cannot_be_written_at_the_end_prevents_a_pass_but_hides_no_failure(self):
        node = self.variant(f"""
    def reply(self, request, **body):
        import shutil
        shutil.rmtree("{self.folder}/reports", ignore_errors=True)
        for _ in range(2 if body["type"] == "write_ok" else 1):
            super().reply(request, **body)""")
        for status, flags, words in [(3, [], "report could not be written. In all, 1 warning."),
                                     (1, ["--fail-on-warning"], "--fail-on-warning is set. 1 warning.")]:
            (self.folder / "reports").mkdir()
            said = self.harness(status, *run_command(node, [*CALM, "--nodes=1", "--junit=reports/junit.xml", *flags], 60))
            self.assertTrue(said.endswith(words + "\n"), said)

    def test_a_scenario_that_was_not_carried_out_gets_no_warning_about_what_it_missed(self):
        node = self.variant("""
    def serve(self, read, waited):
        self.reply(read, type="error", code=11) if read["key"] == "x" else super().serve(read, waited)""")
        path = self.transcript(write("x", "new"), request("c1", "n1", "ryw_read", key="x"), {"if_served": "c1", "else": "refused"})
        said = self.verdict(0, node, *RYW, f"--scenario={path}", f"--only={path}")
        self.assertIn("not carried out", said)
        self.assertNotIn("warning: t.jsonl", said)

    def test_a_line_of_a_scenario_that_touches_nothing_is_named_by_its_place_in_the_file(self):
        # The leader never gets entries. A slow follower may, because the leader repeats them until it answers.
        path = self.transcript(write("x", "new"), request("c1", "n1", "ryw_read", key="x"), {"hold_entries": "n1"})
        file = self.folder / path
        file.write_text("\n" + file.read_text())
        said = self.verdict(1, self.variant("    pass"), *RYW, f"--scenario={path}", f"--only={path}", "--latency=1",
                            "--fail-on-warning")
        self.assertRegex(said, "warning: t.jsonl:6: .*hold_entries")


class Crashes(Case):
    def exits_at_init(self, condition, *lines):
        """Just before n8 exits, n7 prints a stray line, so the exit is not the first mismatch. A pipe orders the two."""
        os.mkfifo(self.folder / "turn")
        node = self.variant(f"""
    def handle(self, src, body):
        if body.get("node_id") == "n8":
            if {condition}:
                open("{self.folder}/turn").read()
                sys.exit(1)
            open("started", "w").close()
        super().handle(src, body)
        if body.get("node_id") == "n7":
            with open("{self.folder}/turn", "w"):
                print("stray", flush=True)""")
        lines = {"start": ["n7", "n8"]}, {"check": "ryw"}, *lines, {"read_back": True}
        path = self.file("t.jsonl", "".join(json.dumps(line) + "\n" for line in lines))
        return self.verdict(3, node, *RYW, "--jobs=1", "--durable", f"--scenario={path}", f"--only={path}")

    def test_a_node_that_exits_at_the_start_of_a_scenario_has_crashed(self):
        self.assertIn("ryw: 1 scenario crashed.", self.exits_at_init("True"))

    def test_a_node_that_exits_at_a_restart_has_crashed(self):
        self.assertIn("ryw: 1 scenario crashed.", self.exits_at_init('os.path.exists("started")', {"restart": "n8"}))

    def test_an_exception_that_ends_a_thread_is_shown_with_any_verdict(self):
        for status, method in [(0, ""), (1, "    def apply(self, index): self.applied = index"),
                               (3, REFUSES_READS.format(when=True))]:
            said = self.verdict(status, self.variant(LOSES_A_THREAD + method), *CALM, "--nodes=1", "--jobs=2")
            self.assertRegex(said, r"n1's stderr:\n  Exception in thread(.*\n){1,14}  KeyError: 'the cause'")

    def test_the_stderr_of_a_node_that_does_not_serve_is_shown_once(self):
        for reaction in 'self.reply(request, type="error", code=10)', "sys.exit(1)":
            node = self.variant(f"    def write(self, request): print('no worker', file=sys.stderr); {reaction}")
            self.assertEqual(self.verdict(3, node, *CALM, "--nodes=1").count("n1's stderr:\n  no worker"), 1)

    def test_a_crash_without_output_shows_no_stderr_and_starts_no_search_for_a_test(self):
        said = self.verdict(3, self.variant("    def write(self, _): sys.exit(1)"), *CALM, "--nodes=1")
        self.assertNotRegex(said + self.progress, "n1's stderr|short transcript")

    def test_a_stray_line_after_the_first_read_is_not_blamed_on_a_missing_key(self):
        node = self.variant("""
    def serve(self, read, waited):
        body = {"type": "ryw_read_ok", "in_reply_to": read["msg_id"], "value": self.values[json.dumps(read["key"])]}
        reply = json.dumps({"src": self.name, "dest": read["client"], "body": body})
        os.write(1, f"{reply}\\nstray\\n".encode())""")
        said = self.verdict(3, node, *CALM, "--nodes=1", "--latency=5000")
        self.assertIn("not a message: stray", said)
        self.assertNotIn("nobody has written", said)

    def test_a_crash_before_the_scenarios_is_the_headline(self):
        node = self.variant("""
    def serve(self, read, waited):
        dict(self.log)[read["key"]]
        super().serve(read, waited)""")
        # The long latency makes the clients patient, so they wait for the crash.
        said = self.verdict(3, node, *CALM, "--nodes=1", "--latency=5000", "--scenario", self.file("one.jsonl", ONE_NODE))
        self.assertRegex(said, "^NOT TESTED  ryw: n1 exited")


class Causes(Transcribing):
    BEHIND = (write("x", "old"), request("c1", "n2", "ryw_read", key="x"), {"hold": "n2"}, write("x", "new"),
              request("c1", "n2", "ryw_read", key="x"))

    def test_a_follower_that_sent_nothing_has_not_redirected(self):
        patient = "    def look_at_reads(self):\n        self.wait = 0 if self.applied else 1e9\n        super().look_at_reads()"
        said = self.replay(1, patient + PRETENDS_TO_REDIRECT, *self.BEHIND)
        self.assertIn("exchanged no messages", " ".join(said.split()))

    def test_an_index_that_the_follower_had_is_suspected(self):
        lines = (write("y", "first"), write("x", "old"), write("y", "later"), request("c1", "n2", "ryw_read", key="x"))
        waits = "    wait = 1e9\n    def may_serve(self, read):\n        return self.applied >= max(3, read['last_write_index'])"
        said = self.replay(1, waits + COUNTS_FROM_ZERO, *lines, *self.BEHIND[2:])
        self.assertIn("that commit_index is too low", " ".join(said.split()))

    def test_an_empty_follower_must_not_serve_a_read_that_needs_an_index(self):
        lines = {"hold": "n2"}, write("x", "new"), request("c1", "n2", "ryw_read", key="y")
        said = self.replay(1, "    def may_serve(self, _): return True", *lines)
        self.assertIn("had not applied the client's last write", " ".join(said.split()))

    def test_a_leader_may_leave_the_followers_index_at_zero(self):
        self.replay(0, "    def reply(self, request, **body): super().reply(request, follower_applied_index=0, **body)",
                    write("x", "new"), request("c1", "n1", "ryw_read", key="y"), request("c1", "n1", "ryw_read", key="x"))


class FixedLeader(Transcribing):
    def test_later_waits_are_short_and_the_verdict_says_why_scenarios_were_skipped(self):
        said = self.verdict(0, self.variant("    pass"), "--workload=ryw", "--hold=1.6", "--jobs=1", "--junit=results.xml",
                            "--only=leader_killed", "--only=old_leader", "--strict=false")
        self.assertIn("2 scenarios need an election, but no follower ever began one.", said.splitlines()[0])
        self.assertEqual(re.findall(r"within (\S+) s", (self.folder / "results.xml").read_text()), ["4.00", "3.00"])

    def test_followers_that_talk_to_each_other_may_have_begun_an_election(self):
        node = self.variant("""
    def handle(self, src, body):
        if body["type"] == "append" and self.name == "n2":
            self.send("n3", {"type": "hello"})
        if body["type"] != "hello":
            super().handle(src, body)""")
        self.assertNotIn("ever began one", self.verdict(0, node, *RYW, "--only=leader_killed"))

    def test_elections_are_not_mentioned_if_no_scenario_needs_one(self):
        path = self.transcript({"roles": ["$L"]}, {"pause": "$L"}, {"advance_ms": 1500}, {"resume": "$L"}, write("x", "new"),
                               request("c1", "n1", "ryw_read", key="x"))
        self.assertNotIn("ever began one", self.verdict(0, self.variant("    pass"), *RYW, f"--scenario={path}", f"--only={path}"))

    def test_elections_are_not_mentioned_beside_a_crash(self):
        node = self.variant("""
    def write(self, request):
        assert request["key"] != "fatal"
        super().write(request)""")
        path = self.transcript(write("fatal", 1), {"read_back": True})
        said = self.verdict(3, node, *RYW, "--keep-going", "--only=leader_killed", f"--scenario={path}", f"--only={path}")
        self.assertNotIn("ever began one", said)


class VirtualClock(Transcribing):
    def test_the_example_waits_and_redirects_in_virtual_time(self):
        path = self.transcript({"hold": "n2"}, write("x", "new"), request("c1", "n2", "ryw_read", key="x"),
                               {"release": True}, {"advance_ms": 10_000}, request("c1", "n2", "ryw_read", key="x"))
        node = f"'{sys.executable}' -B -S '{EXAMPLES / 'virtual_clock.py'}'"
        first, second = (self.harness(0, "replay", "--trace", "--node", node, path) for _ in range(2))
        self.assertRegex(first, '(?s)follower_behind_redirected_to_leader.*"served_by": "n2"')
        self.assertEqual(re.findall(r".*ryw_read.*", first), re.findall(r".*ryw_read.*", second))


if __name__ == "__main__":
    unittest.main()
