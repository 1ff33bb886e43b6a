"""A session gives the same results in one run of the client as in two."""

import random
import re
import sys
import unittest

from loopback import Node, wait_for
from rig.programs import CLIENT, run, temporary_folder, write_program
from served import Served

PATIENT_NODE = "client_cli/testing/patient_node.sh"
# A plain node that keeps its state in a file. No entry ever reaches n3, so only a read's index keeps n3 from serving it.
PLAIN_NODE = """#!{python} -B
import pathlib, pickle, sys
import right

class Node(right.Node):
    def handle(self, src, body):
        assert src != "c1" or body["type"] in ("write", "ryw_read")
        super().handle(src, body)
        file = pathlib.Path(sys.argv[2], self.name + {suffix!r})
        if body["type"] == "init" and file.exists():
            self.log, self.applied, self.values = pickle.loads(file.read_bytes())

    def send(self, dest, body):
        if body["type"] in ("write_ok", "append_ok", "relay"):
            file = pathlib.Path(sys.argv[2], self.name + {suffix!r})
            file.parent.mkdir(exist_ok=True)
            file.with_suffix(".new").write_bytes(pickle.dumps((self.log, self.applied, self.values)))
            file.with_suffix(".new").replace(file)
        if (dest, body["type"]) != ("n3", "append"):
            super().send(dest, body)

Node().run()
"""
PLAIN_STEPS = ["write {key} {number}", "get {key}"]
STEPS = [*PLAIN_STEPS, "increment {key}", "take {key}", "mget a b", "scan", "count"]


def script(seed, steps, nodes):
    """Returns two halves. The first one ends with a write, and the second one reads that key at the last node."""
    chance = random.Random(seed)
    first, second = ([f"use {chance.choice(nodes)}; " + chance.choice(steps).format(key=chance.choice("ab"), number=number)
                      for number in range(6)] for _ in range(2))
    return "; ".join([*first, "write a 77"]), "; ".join([f"use {nodes[-1]}; get a", *second])


def results(*command):
    """Returns stdout without the tokens, which differ from cluster to cluster."""
    return re.sub(r"\w{8}:\d+:\d+:\w{8}\S*", "TOKEN", run(*command).stdout)


class SessionFile(Served):
    def setUp(self):
        (self.node,) = self.serve(1)
        self.file = temporary_folder(self) / "session"
        self.shared = "--session-file", self.file

    def test_the_second_run_reads_the_writes_of_the_first_at_a_lazy_replica(self):
        replica = Node(self.stack, "r1")
        replica.start_replica([self.node.client], "--lazy", "--request-timeout-ms=60000")
        wait_for(lambda: replica.ask(type="read", key="a").get("code") == 20)
        self.connect += f",{replica.client}"
        for seed in range(4):
            first, second = script(seed, STEPS, ["n1", "r1"])
            first = "txn delete a delete b; " + first
            whole = results(*self.command("--raw", "-c", f"{first}; {second}"))
            halves = [results(*self.command("--raw", *self.shared, "-c", half)) for half in (first, second)]
            self.assertEqual("".join(halves).split("\n")[1:], whole.split("\n")[1:], seed)

    def test_an_index_never_erases_the_saved_token(self):
        self.client(*self.shared, "write", "a", "1")
        saved = self.file.read_text()
        self.client(*self.shared, "session", "2", status=1)
        self.assertIn("get KEY --last-write-index 2", self.errors)
        self.assertIn("last_write_index 2,", self.client(*self.shared, "-c", "session 2; session"))
        self.assertRegex(self.errors, "^line 1: warning: .*--last-write-index 2")
        self.assertEqual(self.file.read_text(), saved)

    def test_an_index_still_begins_a_new_session(self):
        self.file.write_text("9f3a1c20:10:2:00000002\n")
        self.client(*self.shared, "-c", "session 1; write a 1")
        self.assertEqual(self.client(*self.shared, "get", "a"), "1\n")
        self.client("--session-file=/dev/null", "session", "2")
        self.assertEqual(self.errors, "")


class DataDirectory(unittest.TestCase):
    def client(self, node, data, commands, *flags):
        return results(CLIENT, "--node", node, "--data-dir", data, "--timeout-ms=60000", *flags, "-c", commands)

    def assert_splits(self, node, first, second):
        whole, split = temporary_folder(self), temporary_folder(self)
        halves = [self.client(node, split, half, "--raw") for half in (first, "", second)]
        self.assertEqual("".join(halves), self.client(node, whole, f"{first}; {second}", "--raw"))

    def test_tidemarks_nodes(self):
        self.assert_splits(PATIENT_NODE, *script(0, STEPS, ["n1", "n2", "n3"]))

    def test_plain_nodes_whatever_their_files_are_called(self):
        for seed, suffix in enumerate(["/state", ".state"]):
            node = temporary_folder(self) / "node"
            write_program(node, PLAIN_NODE.format(python=sys.executable, suffix=suffix))
            self.assert_splits(node, *script(seed, PLAIN_STEPS, ["n1", "n2", "n3"]))

    def test_plain_nodes_without_files_begin_at_index_zero(self):
        data, node = temporary_folder(self), f"{sys.executable} -B examples/ryw_nodes/right.py"
        self.client(node, data, "write a 1", "--nodes=1")
        self.assertIn("last_write_index 0,", self.client(node, data, "session"))

    def test_a_resumed_cluster_knows_its_voters(self):
        data, node = temporary_folder(self), PATIENT_NODE
        self.client(node, data, "members add n2 --wait; members add n3 --wait; members add n4 --learner --wait", "--nodes=1")
        shown = self.client(node, data, "kill n4; kill n1; kill n2")
        self.assertEqual(["no majority" in line for line in shown.splitlines()], [False, False, True], shown)


if __name__ == "__main__":
    unittest.main()
