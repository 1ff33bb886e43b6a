"""The base class and the node programs that the tests of `harness run` share."""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterable

HARNESS = os.path.abspath(os.environ.get("HARNESS", "harness/harness"))
NODE = os.path.abspath(os.environ.get("NODE", "node/node"))
EXAMPLES = pathlib.Path("examples/ryw_nodes").absolute()
HANG = 800  # seconds
SCREEN = 30  # lines
RUN_TRIES, REPLAY_TRIES = 8, 30  # in a search for a planted bug

# A node that is the right one but for these methods.
VARIANT = """import json, os, sys, time
sys.path.insert(0, {examples!r})
from right import Node
class Variant(Node):
{methods}
Variant().run()
"""

ON_DISK = """
    def handle(self, src, body):
        super().handle(src, body)
        if body["type"] == "init" and os.path.exists(self.name):
            self.log = [json.loads(line) for line in open(self.name)]
            self.commit()
    def write(self, request):
        with open(self.name, "a") as log:
            print(json.dumps([request["key"], request["value"]]), file=log)
        super().write(request)
"""


def run_command(node: str, flags: Iterable[str], init_seconds: float) -> list[str]:
    return ["run", "--bin", node, "--seed=1", f"--init-seconds={init_seconds}", *flags]


class Case(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def file(self, name: str, text: str) -> str:
        """It is not executable."""
        (self.folder / name).write_bytes(text.encode())
        return name

    def variant(self, methods: str) -> str:
        self.file("node.py", VARIANT.format(examples=str(EXAMPLES), methods=methods))
        return f"'{sys.executable}' -B -S node.py"

    def start(self, *words: str) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([HARNESS, *words], cwd=self.folder, capture_output=True, text=True, timeout=HANG,
                              check=False)
        self.progress = done.stderr
        return done

    def harness(self, status: int, *words: str) -> str:
        done = self.start(*words)
        self.assertEqual(done.returncode, status, done.stderr + done.stdout)
        return done.stdout

    def search(self, status: int, shows: str, commands: Iterable[list[str]]) -> str:
        """Runs the commands until one ends with this status and output. The nodes have real, unseeded timers, so one
        run may miss a planted bug. Never use this for a node that has to pass."""
        self.assertNotEqual(status, 0)
        said = ""
        for words in commands:
            done = self.start(*words)
            said = done.stderr + done.stdout
            self.assertIn(done.returncode, (0, 1, 3), said)
            if done.returncode == status and re.search(shows, done.stdout, re.DOTALL):
                return done.stdout
            print(f"{self.id()} has not found its bug yet:\n{done.stdout}", file=sys.stderr)
        self.fail(f"no run ended with status {status} and showed {shows!r}. The last one printed:\n{said}")

    def ends_with_verdict(self, status: int, said: str) -> str:
        label = {0: "PASSED", 1: "FAILED", 3: "NOT TESTED"}
        if said:
            self.assertRegex(said.splitlines()[-1], f"^{label[status]}  (ryw|lin-kv): ")
        return said

    def verdict(self, status: int, node: str, *flags: str, init_seconds: float = 60) -> str:
        return self.ends_with_verdict(status, self.harness(status, *run_command(node, flags, init_seconds)))

    def fails(self, node: str, *flags: str, shows: str = "") -> str:
        return self.ends_with_verdict(1, self.search(1, shows, [run_command(node, flags, 60)] * RUN_TRIES))

    def replay_fails(self, *words: str, shows: str = "found a wrong reply") -> str:
        return self.search(1, shows, [["replay", "--strict=false", *words]] * REPLAY_TRIES)

    def stops_serving(self, node: str, *flags: str, shows: str) -> str:
        """The harness waits as long for such a node as for a start. So the limit grows until the node starts in time."""
        commands = (run_command(node, flags, 2**n) for n in range(1, RUN_TRIES))
        return self.ends_with_verdict(3, self.search(3, shows, commands))

    def convicted(self, node: str, *flags: str, shows: str = "") -> str:
        """The verdict must name a write, and a later read of its client that carried its index."""
        said = self.fails(node, *flags, shows=shows)
        write, acknowledgement, read, answer = map(json.loads, re.findall(r"^    \w+ -> \w+  (.*)", said, re.MULTILINE))
        self.assertEqual((write["type"], read["type"]), ("write", "ryw_read"))
        # The run stops at the first violation, which can be of two kinds: a read returns a stale value, or a read
        # reports an applied index below the index of the client's last write. In the second case, the read and the
        # write may be of different keys.
        if "says that it had not applied the client's last write" in " ".join(said.split()):
            self.assertLess(answer["follower_applied_index"], acknowledgement["commit_index"])
        else:
            self.assertEqual(read["key"], write["key"])
        self.assertGreaterEqual(read["last_write_index"], acknowledgement["commit_index"])
        self.assertIn("read-your-writes", self.harness(1, "check", "harness-run/ryw.history"))
        self.assertIn(write["key"], (self.folder / "harness-run/ryw.html").read_text())
        if "did not read its own write" in said:  # the other violations have no line with a cause
            self.expect_cause_on_page(said, "ryw")
        return said

    def expect_cause_on_page(self, said: str, workload: str) -> str:
        """The page has the lines with which the terminal explains the verdict. Returns them."""
        page = (self.folder / f"harness-run/{workload}.html").read_text()
        (run,) = re.findall(r'id="run">(.*?)</script>', page, re.DOTALL)
        (problem,) = json.loads(run)["problems"]
        (cause,) = (line["parts"][0] for line in problem["diff"] if line["label"] == "cause")
        self.assertIn("".join(f"  {line}\n" for line in cause.splitlines()), said)
        return cause
