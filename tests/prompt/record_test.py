#!/usr/bin/env python3
"""`record` with real clocks. The programs run on IdleClock, so that a busy machine changes no reply.

SEED and SIZE choose other random sessions, REPLAYS says how often each is replayed, and CLOCK=real drops IdleClock.
"""

import concurrent.futures
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import unittest

from idle_clock import IdleClock
from rig.pages import examples, steps
from rig.programs import (
    CLIENT,
    ENVIRONMENT,
    HARNESS,
    NODE,
    run,
    temporary_folder,
    write_program,
)

EXAMPLES = pathlib.Path("examples/ryw_nodes").absolute()
README = "hold n2 --until-read; write x old; use n2; get x; hold n2; write x new; get x; get x --last-write-index 0"
WRONG = "got a wrong reply, so the recording fails until the node is repaired"


def example(name):
    return f"{sys.executable} -B -S {EXAMPLES / name}.py"


RIGHT, RAFT = example("right"), example("raft")


def requests_in(lines):
    return [(line["body"]["type"], line["body"]["key"]) for line in lines if "key" in line.get("body", {})]


def random_session(seed):
    """Returns a node, and commands that it supports."""
    rng = random.Random(seed)
    node = (RIGHT, RAFT, NODE)[seed % 3]
    kinds = ["write"] * 5 + ["get"] * 5 + ["stale", "use", "use", "hold", "hold", "partition", "heal", "heal", "kill"]
    kinds += {RIGHT: [], RAFT: ["read", "cas"], NODE: ["read", "cas", "delete", "restart", "lag"]}[node]
    commands, values = [], {"x": 0, "y": 0}
    for number in range(1, rng.randint(6, 14)):
        key, name, kind = rng.choice("xxy"), rng.choice(["n1", "n2", "n3"]), rng.choice(kinds)
        commands.append({
            "write": f"write {key} {number}", "cas": f"cas {key} {values[key]} {number}", "delete": f"delete {key}",
            "get": f"get {key}", "stale": f"get {key} --last-write-index 0", "read": f"read {key}", "heal": "heal",
            "hold": f"hold {name}{rng.choice(['', ' --until-read'])}", "lag": f"lag {name} {rng.choice([20, 400])}",
            "partition": f"partition {name} | {' '.join(sorted({'n1', 'n2', 'n3'} - {name}))}",
        }.get(kind, f"{kind} {name}"))
        if kind == "write":
            values[key] = number
    return node, "; ".join(commands)


class RecordTest(unittest.TestCase):
    def setUp(self):
        self.folder = temporary_folder(self)
        self.clock = IdleClock(self.folder, step_ms=5)

    def together(self, function, cases):
        """Calls `function` with each case, several at a time, because the programs mostly wait."""
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            calls = [pool.submit(function, *case) for case in cases]
            for call in calls if "CLOCK" not in os.environ else []:
                self.clock.run_until(call.done)
        return [call.result() for call in calls]

    def start(self, *command):
        env = ENVIRONMENT | ({} if "CLOCK" in os.environ else self.clock.env)
        return subprocess.run(command, cwd=self.folder, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)

    def type(self, node, commands, file, *flags):
        return self.start(CLIENT, "--node", node, "--timeout-ms=2000", *flags, "-c", f"{commands}; record {file}").stdout

    def record(self, node, commands, *flags):
        """Returns what the prompt has said, and the lines of the file."""
        (self.folder / "t").unlink(missing_ok=True)
        (said,) = self.together(self.type, [(node, commands, "t", *flags)])
        return said, [json.loads(line) for line in (self.folder / "t").read_text().splitlines() if line]

    def expect(self, passes, fails=()):
        nodes = [*passes, *fails]
        replays = self.together(self.start, [(HARNESS, "replay", "--clock=real", "--node", node, self.copy(i))
                                             for i, node in enumerate(nodes)])
        for node, replay in zip(nodes, replays):
            self.assertEqual(replay.returncode, int(node in fails), f"{node}\n{replay.stdout}{(self.folder / 't').read_text()}")

    def copy(self, number):
        (self.folder / f"t{number}").write_text((self.folder / "t").read_text())
        return f"t{number}"

    def variant(self, body):
        write_program(self.folder / "variant.py", f"import sys\nsys.path.append('{EXAMPLES}')\nimport right\n"
                                                  f"class Node(right.Node):\n{body}\nNode().run()\n")
        return f"{sys.executable} -B -S {self.folder}/variant.py"

    def test_readmes_session_keeps_values_and_servers_and_tells_correct_nodes_from_faulty_ones(self):
        for node in RIGHT, NODE:
            said, lines = self.record(node, README)
            self.assertNotRegex(said, "leaves out|wrong")
            reads = [(line["dest"], line["body"]["value"], line["body"]["served_by"])
                     for line in lines if "served_by" in line.get("body", {})]
            self.assertEqual(reads, [("c1", "old", "$A"), ("c1", "new", "$L"), ("c2", "old", "$A")])
            self.assertNotRegex(json.dumps([line for line in lines if "note" not in line][1:]), r"index|_ms|n\d")
        self.expect(passes=[RIGHT, RAFT, NODE], fails=[example("ignores_index"), example("answers_anyway")])

    def test_the_tutorials_session_is_recorded_with_its_failover_and_its_refused_index(self):
        typed = [command for block in examples("docs/tutorial.md", "console") for prompt, command, _ in steps(block) if prompt != "$ "]
        said, lines = self.record(NODE, "; ".join(typed[:typed.index("record session.jsonl")]))
        self.assertEqual(re.findall("leaves out `(.*?)`", said), ["status"])
        self.assertRegex(json.dumps(lines), r'"code": 22.*"kill": "\$L".*"among": .*"cas_ok"')
        self.assertIn(f"replay --node {NODE} t\n", said)
        run(HARNESS, "replay", "--fail-on-warning", "--node", NODE, self.folder / "t")
        self.expect(passes=[NODE])

    def test_the_session_of_the_page_about_golden_tests(self):
        _, *typed, _ = steps(examples("docs/golden.md", "text")[0])
        said, _ = self.record(RIGHT, "; ".join(command for _, command, _ in typed))
        self.assertIn(f"replay --clock real --node '{RIGHT}' t\n", said)
        self.expect(passes=[RIGHT], fails=[example("ignores_index")])

    def test_a_wrong_reply_is_named_and_fails_the_file_until_the_node_is_repaired(self):
        for name, commands in [("ignores_index", "write x 1; hold n2; write x 2; use n2; get x"),
                               ("ignores_index", "write x 2; use n2; get x"),
                               ("ignores_index", "write x 1; use n2; get x --leader; write y 1; hold n2; write y 2; get x"),
                               ("answers_anyway", "hold n2 --until-read; write x 2; use n2; get x"),
                               ("acknowledges_early", "write x 1; partition n1 | n2 n3; write x 2; get x")]:
            with self.subTest(name=name, commands=commands):
                self.assertIn(f"`get x` {WRONG}", self.record(example(name), commands)[0])
                self.expect(passes=[RIGHT], fails=[example(name)])

    def test_the_roles_do_not_depend_on_which_node_leads(self):
        last_leads = self.variant("    def handle(self, src, body):\n        body.get('node_ids', []).reverse()\n"
                                  "        super().handle(src, body)")
        _, lines = self.record(last_leads, "kill n1; write x 1; use n3; get x")
        self.assertIn({"kill": "$A"}, lines)
        self.expect(passes=[RIGHT, last_leads])

    def test_values_that_look_like_patterns_stand_for_themselves(self):
        _, lines = self.record(RIGHT, 'write $L $A; get $L; write k ["<any>",{"a":"$$b"}]; get k; write k 1; write k 1')
        self.assertEqual([line["body"]["value"] for line in lines if line.get("src") == "<any>" and "value" in line["body"]],
                         ["$$A", ["<<any>", {"a": "$$$b"}]])
        self.expect(passes=[RIGHT, NODE])

    def test_each_command_that_is_left_out_is_named_at_once(self):
        said = self.together(self.start, [(CLIENT, "--node", NODE, "-c", (
            "record t; hold n2; heal; write x 1; increment x; get x; write x 7; get x; keys; use follower; members; "
            "write y 1 --ttl 1h; members add n4; write z 1"))])[0].stdout
        self.assertEqual(re.findall("leaves out `(.*?)`", said), ["hold n2", "increment x", "get x", "keys", "members", "write y 1 --ttl 1h"])
        self.assertRegex(said, r"(?s)leaves out `increment x`.*\n7 .*ends where n4 was started")
        self.assertIn('"value": 7, "..."', (self.folder / "t").read_text())
        self.expect(passes=[NODE])

    def test_a_node_may_return_a_number_in_another_spelling(self):
        for node, commands in [(RIGHT, "write x 19.90; get x; write y [1e3]; get y; write z 19.9; write x 19.9; get x"),
                               (RIGHT, "write x 19.90; write y 1e5"),
                               (RAFT, "write x 1.0; cas x 1 2.50; read x"),
                               (NODE, "write x 1; cas x 1.0 2; write x 1.0; get x")]:
            with self.subTest(commands=commands):
                self.assertNotRegex(self.record(node, commands)[0], "leaves out|wrong")
                self.expect(passes=[node, NODE])

    def test_an_old_value_is_wrong_even_if_it_equals_the_new_one(self):
        said, _ = self.record(example("ignores_index"), "write x 1; hold n2; write x 1.0; use n2; get x")
        self.assertIn(WRONG, said)
        self.expect(passes=[RIGHT], fails=[example("ignores_index")])

    def test_a_read_with_an_older_index_is_saved_with_its_reply_or_named(self):
        for hold in "hold n2", "hold n2 --until-read":
            said, _ = self.record(RIGHT, f"write x 1; {hold}; write x 2; write y 3; use n2; get x --last-write-index 2")
            self.assertNotRegex(said, "leaves out|wrong")
            self.assertIn('"value": 2, "served_by"', (self.folder / "t").read_text())
            self.expect(passes=[RIGHT, NODE], fails=[example("ignores_index")])
        said, lines = self.record(RIGHT, "write x 1; hold n2; write y 2; write x 3; use n2; get x --last-write-index 2")
        self.assertIn("leaves out `get x --last-write-index 2`", said)
        self.assertEqual(requests_in(lines), [("write", "x"), ("write", "y"), ("write", "x")])
        self.expect(passes=[RIGHT])

    def test_the_clients_own_requests_are_neither_saved_nor_named(self):
        said, lines = self.record(NODE, 'write x 1; health; get ""; hold n2; write x 2; use n2; read x')
        self.assertIn("has not answered for a second", said)
        self.assertEqual(re.findall("leaves out `(.*?)`", said), ["health"])
        self.assertEqual(requests_in(lines), [("write", "x"), ("ryw_read", ""), ("write", "x"), ("read", "x")])
        self.expect(passes=[NODE])

    def test_the_recording_goes_on_after_commands_that_change_no_known_key(self):
        left_out = ["transfer n2", "replicas", "ping", "limit", "limit 1GiB", "count", "scan", "mget x", "watch --for 10ms",
                    "export e", "backup b", "members --wait", "txn r x", "take y", "delete-prefix y"]
        said, lines = self.record(NODE, f"write x 1; {'; '.join(left_out)}; write x 2; get x; hold n1; write x 3; use n1; get x")
        self.assertEqual(re.findall("leaves out `(.*?)`", said), left_out)
        self.assertEqual(requests_in(lines), [("write", "x"), *[("write", "x"), ("ryw_read", "x")] * 2])
        self.assertEqual(lines[-1]["body"], {"value": 3, "served_by": "$L", "...": "<any>"})
        self.expect(passes=[NODE, RIGHT], fails=[example("ignores_index")])

    def test_an_update_beyond_the_limit_of_the_data_is_left_out_and_is_not_wrong(self):
        said, lines = self.record(NODE, "write x 1; limit 1; cas x 1 222; write x 333; get x")
        self.assertEqual(re.findall("leaves out `(.*?)`", said), ["limit 1", "cas x 1 222", "write x 333"])
        self.assertEqual(lines[-1]["body"]["value"], 1)
        self.expect(passes=[NODE])

    def test_reads_that_are_sent_together_keep_their_own_commands(self):
        reads = ["get a", "get b", "get c --max-wait 5", "get d", "get x --last-write-index 99", "get x", "get e", "get f"]
        said, lines = self.record(NODE, f"write x 1; {'; '.join(reads)}")
        self.assertEqual(re.findall("leaves out `(.*?)`", said), [reads.pop(2)])
        self.assertEqual([line["note"] for line in lines if "note" in line][2:], reads)
        self.assertEqual([key for _, key in requests_in(lines)], list("xabdxxef"))
        self.expect(passes=[NODE])

    def test_a_request_that_the_node_lacks_does_not_choose_the_check(self):
        said, lines = self.record(RIGHT, "write x 1; read x")
        self.assertIn("leaves out `read x`", said)
        self.assertIn({"check": "ryw"}, lines)
        self.expect(passes=[RIGHT])

    def test_a_session_without_reads_passes(self):
        for commands in "help", "write x 1; kill n2; write x 2; kill n1", "kill n1; write x 1":
            self.record(RIGHT, commands)
            self.expect(passes=[RIGHT])

    def test_a_second_hold_of_a_node_does_not_fail_for_holding_nothing(self):
        for between in "restart n1", "kill n3; restart n3; heal", "heal":
            self.record(NODE, f"hold n2 --until-read; write x 1; {between}; hold n2; write x 2; heal; get x")
            run(HARNESS, "replay", "--node", NODE, self.folder / "t")

    def test_a_cas_without_an_index_is_not_read_back(self):
        self.record(RAFT, "write x 1; cas x 1 2; cas x 2 3; get y")
        self.expect(passes=[RAFT])

    def test_a_node_with_files_keeps_them_across_a_restart(self):
        stores = self.variant("""    def write(self, request):
        with open(sys.argv[2] + "/log", "a") as file:
            print(request["key"], request["value"], file=file)
        super().write(request)
    def handle(self, src, body):
        super().handle(src, body)
        if body["type"] == "init":
            right.os.makedirs(sys.argv[2], exist_ok=True)
            with open(sys.argv[2] + "/log", "a+") as file:
                file.seek(0)
                self.log = [line.split() for line in file]
            self.commit()""")
        self.assertNotIn(WRONG, self.record(stores, "write x old; restart n1; get x", "--nodes=1")[0])
        self.expect(passes=[stores])

    def test_a_file_that_another_program_has_changed_is_left_alone(self):
        with subprocess.Popen([CLIENT, "--node", RIGHT, "--timeout-ms=60000"], cwd=self.folder, env=ENVIRONMENT, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as client:
            print("record t\nsession", file=client.stdin, flush=True)
            next(line for line in client.stdout if "last_write_index" in line)
            (self.folder / "t").write_text("mine")
            self.assertIn("is incomplete and has ended", client.communicate("write x 1\n")[0])
        self.assertEqual((client.returncode, (self.folder / "t").read_text()), (1, "mine"))

    def test_random_sessions_pass_with_their_node(self):
        def check(seed):
            node, commands = random_session(seed)
            said = self.type(node, commands, f"s{seed}")
            clock = "real" if node != NODE or "restart" not in commands else "virtual"
            replays = [self.start(HARNESS, "replay", f"--clock={clock}", "--node", node, f"s{seed}")
                       for _ in range(int(os.environ.get("REPLAYS", "1")))]
            failures = [replay.stdout for replay in replays if replay.returncode != 0]
            if failures or WRONG in said:
                return f"seed {seed}: {commands}\n{said}{(self.folder / f's{seed}').read_text()}{''.join(failures)}"
            return ""

        first = int(os.environ.get("SEED", "0"))
        failures = self.together(check, [(seed,) for seed in range(first, first + int(os.environ.get("SIZE", "6")))])
        self.assertFalse(any(failures), "\n" + "\n".join(filter(None, failures)))


if __name__ == "__main__":
    unittest.main()
