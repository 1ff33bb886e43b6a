"""Records runs, merges them and makes transcripts of them: recorded_run_test.py HARNESS NODE"""
import json
import os
import pty
import subprocess
import sys
import tempfile
import unittest
from typing import Any

HARNESS, NODE = (os.path.abspath(path) for path in sys.argv[1:3])
GOSSIP = f"{sys.executable} {os.path.dirname(os.path.abspath(__file__))}/gossip_node.py"
THREE = ["n1", "n2", "n3"]
Line = dict[str, Any]


def message(src: str, dest: str, kind: str, **body: Any) -> Line:
    return {"src": src, "dest": dest, "body": {"type": kind, **body}}


def write(path: str, lines: list[Line]) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(json.dumps(line) + "\n" for line in lines)


def parse(text: str) -> list[Line]:
    return [json.loads(line) for line in text.splitlines()]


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
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        os.chdir(folder.name)
        self.errors = ""

    def harness(self, *arguments: str, status: int = 0) -> str:
        done = subprocess.run([HARNESS, *arguments], capture_output=True, text=True, check=False,
                              env={**os.environ, "HARNESS_NODE": NODE})
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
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
        args = ["--maelstrom", "--heartbeat-ms", "80"]
        self.record(args, lines, seed=77)
        for how in "--requests", "--golden":
            made = self.merge(how, "recorded/")
            self.assertEqual(faults(made), happened)
            self.assertEqual([line["args"] for line in made if "start" in line], [args])
        self.assertIn("reproduces 32 of the 32 answers", self.errors)
        self.harness("replay", "--match", "bytes", "--repeat", "3", "merged.jsonl")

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


class OtherNodes(InFolder):
    def test_concurrent_requests_become_one_at_a_time(self) -> None:
        requests = [message(f"c{i}", THREE[i % 3], "read" if i % 2 else "write", msg_id=1, value=i)
                    for i in range(1, 9)]
        write("run.jsonl", [{"start": THREE}, *requests, *({"src": "<any>", "dest": "<any>", "body": "<any>"}
                                                           for _ in requests)])
        self.harness("replay", "--clock", "real", "--node", f"{HARNESS} record --out new/folder/ -- {GOSSIP}",
                     "--timeout-ms", "60000", "run.jsonl")
        lines = self.merge("--golden", "--node", GOSSIP, "new/folder")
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


class Progress(InFolder):
    def test_a_replay_that_waits_says_where_it_is(self) -> None:
        write("run.jsonl", [{"start": ["n1"]}, {"advance_ms": 600_000}])
        for reader, writer in os.pipe(), pty.openpty():
            terminal = os.isatty(writer)
            with subprocess.Popen([HARNESS, "replay", "--clock", "real", "--node", NODE, "run.jsonl"],
                                  stdout=subprocess.PIPE, stderr=writer, env={**os.environ, "TERM": "xterm"}) as child:
                os.close(writer)
                said = b""
                try:
                    while b"line 2 of 2" not in said:
                        more = os.read(reader, 4096)
                        self.assertTrue(more, said)
                        said += more
                finally:
                    child.terminate()
                self.assertEqual(child.communicate()[0], b"")
            os.close(reader)
            self.assertIn(b"replay: at work for ", said)
            self.assertEqual(b"\x1b[K" in said, terminal)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
