"""Records runs, merges them and makes transcripts of them: recorded_run_test.py HARNESS NODE"""
import json
import os
import shutil
import subprocess
import sys
import tarfile
import unittest
from typing import Any

from rig.programs import HARNESS, NODE, run, temporary_folder
from rig.terminal import Terminal, read_until

GOSSIP = f"{sys.executable} {os.path.dirname(os.path.abspath(__file__))}/gossip_node.py"
SERVED = os.path.abspath("testdata/released/3293cd5b/cluster.tar.xz")
THREE = ["n1", "n2", "n3"]
Line = dict[str, Any]


def message(src: str, dest: str, kind: str, **body: Any) -> Line:
    return {"src": src, "dest": dest, "body": {"type": kind, **body}}


def write(path: str, lines: list[Line]) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(json.dumps(line) + "\n" for line in lines)


def parse(text: str) -> list[Line]:
    return [json.loads(line) for line in text.split("\n") if line]


def read(path: str) -> list[Line]:
    with open(path, encoding="utf-8") as file:
        return parse(file.read())


def faults(lines: list[Line]) -> list[Line]:
    return [line for line in lines if set(line) & {"partition", "drop", "heal", "kill", "restart"}]


def answers(lines: list[Line]) -> list[Line]:
    return [line["body"] for line in lines if "in_reply_to" in line.get("body", {})]


def init(node: str, us: int, number: int) -> Line:
    return {"id": number, **message("c0", node, "init", node_id=node, node_ids=["n1", "n2"]), "us": us}


class InFolder(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        os.chdir(temporary_folder(self))
        self.errors = ""

    def harness(self, *arguments: str, status: int = 0) -> str:
        done = run(HARNESS, *arguments, status=status, env={"HARNESS_NODE": NODE}, timeout=None)
        self.errors = done.stderr
        return done.stdout

    def merge(self, *arguments: str) -> list[Line]:
        lines = parse(self.harness("merge", *arguments))
        write("merged.jsonl", lines)
        return lines


class OwnNodes(InFolder):
    def record(self, args: list[str], lines: list[Line], seed: int = 1) -> None:
        """Only a run that passes at once is played once, so the answers are found first."""
        write("run.jsonl", [{"start": THREE, "args": args, "seed": seed}, *lines])
        self.harness("replay", "--update", "run.jsonl")
        start, *rest = read("run.jsonl")
        write("run.jsonl", [{**start, "args": [*args, "--record", "recorded/"]}, *rest])
        self.harness("replay", "run.jsonl")

    def record_a_restart(self) -> None:
        self.record(["--stock-replies"], [message("c1", "n2", "write", msg_id=1, key="x", value=1),
                                          {"advance_ms": 100}, {"restart": "n1"}, {"advance_ms": 1000}])

    def test_each_replay_with_the_flag_for_maelstrom_begins_without_data(self) -> None:
        write("run.jsonl", [{"start": THREE, "args": ["--maelstrom"]},
                            message("c1", "n2", "cas", msg_id=1, key=1, to=2, create_if_not_exists=True, **{"from": 1}),
                            message("n2", "c1", "cas_ok", in_reply_to=1, msg_id=1)])
        self.harness("replay", "--repeat", "2", "--jobs", "1", "run.jsonl")

    def test_a_node_gets_no_data_directory_that_it_may_not_take(self) -> None:
        lines = [{"start": ["n1"], "args": ["--maelstrom"]}, message("c1", "n1", "read", msg_id=1, key=1)]
        with open("strict.sh", "w", encoding="utf-8") as file:
            file.write(f'[ "$*" = --maelstrom ] && exec {GOSSIP}')
        os.mkdir("own")
        for clock, node in ("virtual", f"{NODE} --data-dir own"), ("real", "sh strict.sh"):
            with self.subTest(clock):
                write("run.jsonl", lines)
                self.harness("replay", "--update", "--clock", clock, "--node", node, "run.jsonl")
                self.assertEqual([body["in_reply_to"] for body in answers(read("run.jsonl"))], [1])

    def test_an_update_makes_a_transcript_of_a_merged_run(self) -> None:
        self.record([], [message("c1", "n2", "write", msg_id=1, key="x", value=1), {"advance_ms": 100}])
        self.merge("recorded/")
        self.harness("replay", "--update", "merged.jsonl")
        self.harness("replay", "merged.jsonl")
        self.assertIn("write_ok", [body["type"] for body in answers(read("merged.jsonl"))])

    def test_merge_shows_restarts_and_only_fields_that_were_sent(self) -> None:
        self.record_a_restart()
        for paths in ["recorded/"], ["recorded/" + name for name in os.listdir("recorded")]:
            lines = self.merge(*paths)
            self.assertEqual(answers(lines), [{"type": "write_ok", "in_reply_to": 1}])
            self.assertEqual(faults(lines), [{"kill": "n1"}, {"restart": "n1"}])
        self.assertIn("n1 starts again", self.harness("report", "--text", "--events", "9999", "merged.jsonl"))
        self.assertIn("merge --golden", self.harness("replay", "merged.jsonl", status=2))
        self.assertEqual(self.harness("rerun", "recorded/").count("same "), 3)

    def test_two_replays_are_two_tests(self) -> None:
        self.record_a_restart()
        self.harness("replay", "run.jsonl")
        self.assertEqual([line for line in self.merge("recorded") if "note" in line],
                         [{"note": "test 2 of 2 begins"}])
        self.assertEqual(len(answers(self.merge("--test", "1", "recorded"))), 1)
        self.harness("merge", "--test", "3", "recorded", status=2)

    def test_a_transcript_keeps_flags_faults_and_answers(self) -> None:
        happened: list[Line] = [{"partition": [["n1"], ["n2", "n3"]]}, {"heal": True}, {"kill": "n3"},
                                {"restart": "n3"}, {"kill": "n2"}]
        lines: list[Line] = []
        for i, fault in enumerate([*happened, {"note": "the end"}]):
            for node in {3: ["n1", "n2"], 5: ["n1", "n3"]}.get(i, THREE):
                lines += [message("c1", node, "write", msg_id=len(lines), key="x", value=len(lines)),
                          {"advance_ms": 700},
                          message("c2", node, "read", msg_id=len(lines), key="x"), {"advance_ms": 300}]
            lines += [{"advance_ms": 700}, fault]
        args = ["--maelstrom", "--heartbeat-ms", "80", "--wait-from-reply"]
        self.record(args, lines, seed=77)
        for how in "--requests", "--golden":
            made = self.merge(how, "recorded/")
            self.assertEqual(faults(made), happened)
            self.assertEqual([line["args"] for line in made if "start" in line], [args])
        self.assertIn("reproduces 32 of the 32 answers", self.errors)
        self.harness("replay", "--match", "bytes", "--repeat", "3", "merged.jsonl")

    def test_a_golden_gives_its_last_request_time(self) -> None:
        self.record([], [{"delay_ms": 5}, message("c1", "n1", "write", msg_id=1, key="x", value=1), {"advance_ms": 500},
                         message("c1", "n1", "write", msg_id=2, key="x", value=2), {"advance_ms": 1},
                         {"unanswered": {"src": "c1", "dest": "n1", "msg_ids": [2]}}])
        self.assertEqual(len(answers(self.merge("--golden", "recorded/"))), 2)
        self.harness("replay", "--fail-on-warning", "merged.jsonl")

    def test_a_golden_has_no_cut_that_touches_nothing(self) -> None:
        first: Line = {"partition": [["n1", "n2"], ["n3"]]}
        self.record([], [message("c1", "n1", "write", msg_id=1, key="x", value=1), {"advance_ms": 500},
                         first, {"advance_ms": 1000}, {"partition": [["n2"]]}, {"advance_ms": 1000}])
        self.assertEqual(faults(self.merge("--golden", "recorded/")), [first, {"heal": True}])
        self.harness("replay", "--fail-on-warning", "merged.jsonl")

    def test_an_update_completes_requests_of_which_a_kill_took_one(self) -> None:
        self.record([], [message("c1", "n1", "write", msg_id=1, key="x", value=1), {"advance_ms": 200},
                         {"partition": [["n3"]]}, message("c1", "n3", "read", msg_id=2, key="x"),
                         {"advance_ms": 600}, {"kill": "n3"}, {"advance_ms": 1500}, {"unanswered": "killed"}])
        self.assertEqual(self.merge("--requests", "recorded/")[-1], {"unanswered": "killed"})
        self.harness("replay", "--update", "merged.jsonl")
        write("merged.jsonl", [line for line in read("merged.jsonl") if "unanswered" not in line])
        self.assertIn('"msg_ids": [2]', self.harness("replay", "merged.jsonl", status=1))

    def test_races_end_as_they_did(self) -> None:
        """The request that is sent first has the longer way, which the transcript's single delay does not keep."""
        lines: list[Line] = [{"delay_ms": 40, "link": ["n2", "n1"]}]
        for i in range(1, 4):
            lines += [message("c1", "n2", "write", msg_id=i, key="x", value=i), {"advance_ms": 10},
                      message("c2", "n3", "write", msg_id=i, key="x", value=-i), {"advance_ms": 200},
                      message("c3", "n3", "read", msg_id=i, key="x"), {"advance_ms": 200}]
        self.record(["--maelstrom"], [{"advance_ms": 200}, *lines])
        self.merge("--golden", "--repeat", "1", "recorded/")
        self.assertIn("reproduces 6 of the 9 answers", self.errors)
        made = self.merge("--golden", "recorded/")
        self.assertEqual([body["value"] for body in answers(made) if "value" in body], [1, 2, 3])

    def test_sessions_go_on_with_the_tokens_of_the_new_run(self) -> None:
        self.record([], [message("c1", "n2", "write", msg_id=1, key="x", value="$$1", session={}),
                         message("n2", "c1", "write_ok", in_reply_to=1, session="$token", **{"...": "<any>"}),
                         message("c1", "n3", "ryw_read", msg_id=2, key="x", session="$token")], seed=77)
        self.assertEqual(answers(self.merge("--golden", "recorded/"))[-1]["value"], "$$1")
        self.assertIn("reproduces 2 of the 2 answers", self.errors)

    def test_a_node_that_stays_down_is_no_partition(self) -> None:
        self.record([], [{"delay_ms": 30}, message("c1", "n1", "write", msg_id=1, key="x", value=1),
                         {"advance_ms": 1000}, message("c1", "n2", "write", msg_id=2, key="x", value=2),
                         {"advance_ms": 1}, {"kill": "n2"}, {"advance_ms": 2000}, {"unanswered": "killed"}])
        self.assertEqual(faults(self.merge("--requests", "recorded/")), [{"kill": "n2"}])
        self.assertNotIn("had data", self.errors)

    def test_a_node_that_ends_shortly_before_the_others_is_no_partition(self) -> None:
        self.record([], [message("c1", "n1", "write", msg_id=1, key="x", value=1), {"advance_ms": 500},
                         {"close_stdin": "n3"}, {"exit": {"node": "n3", "status": 0}}, {"advance_ms": 200}])
        self.assertEqual(faults(self.merge("--requests", "recorded/")), [])

    def test_connections_become_clients(self) -> None:
        with tarfile.open(SERVED) as archive:
            for member in archive:
                source = archive.extractfile(member) if "recordings/" in member.name else None
                if source:
                    with open(os.path.basename(member.name), "wb") as file:
                        shutil.copyfileobj(source, file)
        talk = [line for line in self.merge(".") if "src" in line and not {line["src"], line["dest"]} <= set(THREE)]
        self.assertEqual((talk[0]["src"], talk[0]["body"]), ("c1", {"type": "open"}))
        for line in talk:
            self.assertRegex(line["src"] + line["dest"], r"^([cn][0-9]+){2}$")
            self.assertFalse({"msg_id", "in_reply_to"} & set(line["body"]), line)
        made = self.merge("--golden", "--repeat", "1", "n1", "n2", "n3")
        self.assertEqual([line for line in faults(made) if not {"kill", "restart"} & set(line)], [])
        asked = [(line["src"], line["body"]["msg_id"]) for line in made if line.get("dest") in THREE]
        self.assertEqual(len(asked), len(set(asked)))
        self.assertIn(f"of the {sum(line['src'] in THREE for line in talk)} answers", self.errors)

    def test_what_is_missing_is_said_and_nothing_counts_twice(self) -> None:
        self.record_a_restart()
        whole = self.merge("recorded/")
        self.assertEqual(self.merge("recorded/", "./recorded/n1.2", "recorded/../recorded/n2"), whole)
        shutil.copytree("recorded", "copy")
        self.assertEqual(faults(self.merge("recorded/", "copy/")), faults(whole))
        write("recorded/notes.1", [{"to do": "nothing"}])
        self.assertEqual(self.harness("rerun", "recorded/").count("same "), 3)
        self.assertIn("notes", self.errors)
        for size in 20, 0:
            os.truncate("recorded/n3.1", size)
            self.assertEqual(answers(self.merge("recorded/")), answers(whole))
            self.assertIn("n3.1 is empty", self.errors)
            self.assertIn('no recording of ["n3"]', self.errors)
        self.merge("--requests", "recorded/n1.2")
        self.assertIn('["n1"] had data before', self.errors)

    def test_a_node_in_memory_comes_back_empty_with_either_kind_of_recording(self) -> None:
        answer = {"src": "<any>", "dest": "c1", "body": "<any>"}
        write("run.jsonl", [{"start": THREE}, message("c1", "n2", "write", msg_id=1, key="x", value=1), answer,
                            {"restart": "n2", "wipe": True}, message("c1", "n1", "read", msg_id=2, key="x"), answer])
        os.symlink(NODE, "renamed")
        self.harness("replay", "--clock", "real", "--timeout-ms", "60000", "--node",
                     f"{HARNESS} record --out out/ -- ./renamed --log-level warning --heartbeat-ms 40 --record out/",
                     "run.jsonl")
        outside = ["out/" + name for name in os.listdir("out") if name.endswith(".jsonl")]
        for paths in outside, ["out/"]:
            made = self.merge("--requests", *paths)
            self.assertEqual(made[0], {"start": THREE, "args": ["--heartbeat-ms", "40"]})
            self.assertEqual([line for line in made if {"kill", "restart"} & set(line)][:2],
                             [{"kill": "n2"}, {"restart": "n2", "wipe": True}])
        self.assertIn("second recording", self.errors)
        self.assertEqual(sum("restart" in line for line in made), 1)


class OtherNodes(InFolder):
    def test_concurrent_requests_become_one_at_a_time(self) -> None:
        requests = [message(f"c{i}", THREE[i % 3], "read" if i % 2 else "write", msg_id=1, value=i)
                    for i in range(1, 9)]
        write("run.jsonl", [{"start": THREE}, *requests, *({"src": "<any>", "dest": "<any>", "body": "<any>"}
                                                           for _ in requests)])
        self.harness("replay", "--clock", "real", "--node", f"{HARNESS} record --out new/folder/ -- {GOSSIP}",
                     "--timeout-ms", "60000", "run.jsonl")
        lines = self.merge("--golden", "--repeat=2", "--node", GOSSIP, "new/folder")
        talk = [line for line in lines if "src" in line]
        self.assertEqual(len(talk), 16)
        for request, answer in zip(talk[::2], talk[1::2], strict=True):
            self.assertEqual((answer["dest"], answer["body"]["msg_id"]), (request["src"], "<any>"))
        self.assertIn({"retry_ms": 10000}, lines)
        self.harness("replay", "--clock", "real", "--node", GOSSIP, "merged.jsonl")

    def test_an_update_leaves_a_number_open_that_may_count_gossip(self) -> None:
        for nodes, number in (THREE, "<any>"), (["n1"], 2):
            write("run.jsonl", [{"start": nodes}, message("c1", "n1", "read", msg_id=1)])
            self.harness("replay", "--update", "--clock", "real", "--node", GOSSIP, "run.jsonl")
            self.assertEqual(answers(read("run.jsonl"))[0]["msg_id"], number)

    def test_equal_messages_that_are_lost_in_one_direction_are_a_drop(self) -> None:
        one, two = [init("n1", 1000, 0)], [init("n2", 1000, 1)]
        for us in range(50_000, 1_000_000, 50_000):
            there, back = ({**message(*ends, "beat"), "us": us} for ends in (("n1", "n2"), ("n2", "n1")))
            one += [there, {**back, "us": us + 100}]
            two += [back] if 300_000 <= us < 700_000 else [back, {**there, "us": us + 100}]
        write("n1.jsonl", one)
        write("n2.jsonl", two)
        self.assertEqual(self.merge("--requests", "n1.jsonl", "n2.jsonl")[-3:],
                         [{"drop": ["n1", "n2"]}, {"advance_ms": 400}, {"heal": True}])

    def test_the_numbers_of_inits_tell_a_restart_from_another_test(self) -> None:
        starts = [("n1", 0), ("n2", 1), ("n1", 50), ("n2", 0), ("n1", 1)]
        for i, (node, number) in enumerate(starts):
            write(f"{i}.jsonl", [init(node, 1000 * (i + 1), number)])
        lines = [line for line in self.merge(".") if not set(line) & {"src", "advance_ms"}]
        self.assertEqual(lines, [{"start": ["n1", "n2"]}, {"kill": "n1"}, {"restart": "n1"},
                                 {"note": "test 2 of 2 begins"}])

    def test_each_workload_of_a_run_is_a_test(self) -> None:
        for _ in range(2):
            subprocess.run([HARNESS, "run", "-w", "lin-kv", "--nemesis", "none", "--time-limit", "0.1", "--bin",
                            f"{HARNESS} record --out {os.getcwd()}/out/ -- {NODE}"], capture_output=True, check=True)
        lines = self.merge("out/")
        self.assertEqual(faults(lines), [])
        self.assertIn({"note": "test 2 of 2 begins"}, lines)

    def test_record_waits_for_non_blocking_pipes(self) -> None:
        (stdin, to_node), (from_node, stdout) = os.pipe(), os.pipe()
        os.set_blocking(stdin, False)
        os.set_blocking(stdout, False)
        pads = 'while read -r width; do printf "%${width}s\\n" x; done'
        with (subprocess.Popen([HARNESS, "record", "--out", "lines.jsonl", "--", "sh", "-c", pads], stdin=stdin, stdout=stdout),
              open(to_node, "wb", buffering=0) as requests, open(from_node, "rb") as replies):
            os.close(stdin)
            os.close(stdout)
            for width in 1, 2, 200_000, 3:
                requests.write(b"%d\n" % width)
                self.assertEqual(len(replies.readline()), width + 1)

    def record_forwarding(self) -> None:
        """Every two seconds n1 passes a request on to n2."""
        one: list[Line] = [{"note": "/bin/node --fast"}, init("n1", 1000, 0)]
        two: list[Line] = [{"note": "/bin/node --fast"}, init("n2", 1000, 1)]
        for i in range(1, 5):
            us, kind = i * 2_000_000, "write" if i % 2 else "read"
            there = {**message("n1", "n2", kind, msg_id=i, value=i), "us": us + 5000}
            back = {**message("n2", "n1", kind + "_ok", in_reply_to=i), "us": us + 9000}
            one += [{**message("c1", "n1", kind, msg_id=i, value=i), "us": us}, there, back,
                    {**message("n1", "c1", kind + "_ok", in_reply_to=i), "us": us + 9500}]
            two += [there, back]
        write("n1.jsonl", one)
        write("n2.jsonl", two)

    def test_a_program_is_not_ours_because_it_is_called_node(self) -> None:
        self.record_forwarding()
        self.assertEqual(self.merge("--requests", "n1.jsonl", "n2.jsonl")[0], {"start": ["n1", "n2"]})
        self.merge("--golden", "--repeat=2", "--node", GOSSIP, "n1.jsonl", "n2.jsonl")
        self.assertIn("--clock=real", self.errors)

    def test_forwarded_requests_are_no_gossip(self) -> None:
        """A request without an answer is followed by the time that gossip is given."""
        self.record_forwarding()
        write("n1.jsonl", [*read("n1.jsonl"), {**message("c1", "n1", "gossip", value=1), "us": 9_000_000}])
        self.assertEqual(self.merge("--golden", "--repeat=2", "--node", GOSSIP, "n1.jsonl", "n2.jsonl")[-1], {"advance_ms": 100})

    def test_one_node_alone_gets_the_messages_of_its_peers(self) -> None:
        self.record_forwarding()
        self.assertEqual(self.merge("--requests", "n2.jsonl")[:3],
                         [{"start": ["n2"]}, {"advance_ms": 2004}, message("n1", "n2", "write", msg_id=1, value=1)])
        self.assertIn('no recording of ["n1"]', self.errors)


class Progress(InFolder):
    def test_a_replay_that_waits_says_where_it_is(self) -> None:
        write("run.jsonl", [{"start": ["n1"]}, {"advance_ms": 600_000}])
        for stderr in {"stderr": subprocess.PIPE}, {}:
            with Terminal([HARNESS, "replay", "--clock", "real", "--node", NODE, "run.jsonl"], stdin=None,
                          stdout=subprocess.PIPE, **stderr, env={**os.environ, "TERM": "xterm"}) as terminal:
                child = terminal.process
                said = read_until(child.stderr.fileno() if stderr else terminal.descriptor, "line 2 of 2")
                child.terminate()
                self.assertEqual(child.communicate()[0], b"")
            self.assertIn("replay: at work for ", said)
            self.assertEqual("\x1b[K" in said, not stderr)


if __name__ == "__main__":
    unittest.main()
