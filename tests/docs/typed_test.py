#!/usr/bin/env python3
"""Types README and the tutorial at a terminal, and compares what comes with what they show.

A block `console` has commands behind their prompts, and their output. A block `sh` has commands that must succeed, and a
block `json` has the output of the last of them.
README's exchange and its excerpt are compared with transcripts, application_test.py types "In your application", and
//packaging:docker_test runs its commands for Docker.

The scripts of tools/ and the programs are real. Bazel, Maelstrom and tools/setup have stand-ins, so that nothing is
built or installed. Run it at the top of a tree that has tools/, the pages and the programs, as Bazel does.
"""
import json
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess
import tempfile
import unittest

from rig.pages import blocks, examples, matches, section_blocks, steps
from rig.programs import write_program
from rig.terminal import Shell

PROGRAMS = pathlib.Path.cwd()
DEMO_PORTS = "127.0.0.1:74"  # and two more digits

BAZEL = r"""#!/bin/bash
program() { echo "$PROGRAMS/${1#//}/${1#//}"; }
case $1 in
  --version | version) echo 'bazel 4.2.3' ;;
  query) printf '<query><rule class="sh_test" name="//x"><string name="args" value="%s"/></rule></query>' "$(ls testdata/*/*)" ;;
  info) echo "$PROGRAMS" ;;
  build) for word; do [[ $word != //* ]] || [ -x "$(program "${word%:*}")" ] || exit 1; done ;;
  run) [ "$3" = -- ] && BUILD_WORKSPACE_DIRECTORY=$PWD BUILD_WORKING_DIRECTORY=$PWD exec "$(program "$2")" "${@:4}" ;;
  test) for word; do
      [[ $word != --build_event_json_file=* ]] ||
        echo '{"id": {"testSummary": {"label": "//x"}}, "testSummary": {"overallStatus": "PASSED"}}' >"${word#*=}"
    done ;;
  *) exit 2 ;;
esac
"""
MAELSTROM = r"""#!/bin/bash
[[ $* =~ ^test\ -w\ lin-kv\ --bin\ ([^ ]+)\ --node-count\ ([0-9]+)\ .*\ --\ (.*) ]] || exit 2
# Every run must be correct. A longer one follows only if a busy machine has left no read or no write to judge.
for seconds in 1 2 4 8 16 32; do
  tools/like_maelstrom --nodes "${BASH_REMATCH[2]}" --seconds $seconds --init-seconds 120 --store run \
    -- "${BASH_REMATCH[1]}" ${BASH_REMATCH[3]} || exit
  "$PROGRAMS/harness/harness" check run/run.history | tee checked
  status=${PIPESTATUS[0]}
  grep -q 'nothing to judge' checked && continue
  if [ $status = 1 ] || grep -q 'write: [1-9][0-9]* ok' checked; then exit $status; fi
done
exit 1
"""


def free_ports():
    """Returns a replacement for DEMO_PORTS, so that a demo that runs on this machine is left alone."""
    for hundreds in random.sample(range(100, 320), 50):
        try:
            for port in 10, 11, 12, 20, 21, 22, 30, 31, 32:
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", hundreds * 100 + port))
        except OSError:
            continue
        return f"127.0.0.1:{hundreds}"
    raise RuntimeError("no free ports")


class Pages(unittest.TestCase):
    def open_terminal(self):
        scratch = tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))
        self.addCleanup(scratch.cleanup)
        top = pathlib.Path(scratch.name)
        self.ports = free_ports()
        self.has_failed = False  # the shell's current command
        shutil.copytree("tools", top / "tools")
        shutil.copytree("examples/ryw_nodes", top / "examples/ryw_nodes")
        for name in "testdata/ryw", "testdata/seed":
            shutil.copytree(name, top / name)
        (top / "bazel-bin").symlink_to(PROGRAMS)
        (top / "bin").mkdir()
        demo = (top / "tools/demo").read_text(encoding="utf-8")
        self.assertEqual(demo.count("127.0.0.1:"), demo.count(DEMO_PORTS))
        scripts = {"bin/bazel": BAZEL, "bin/maelstrom": MAELSTROM, "tools/setup": "#!/bin/sh\n",
                   "tools/demo": demo.replace(DEMO_PORTS, self.ports)}
        for name, text in scripts.items():
            write_program(top / name, text)
        environment = {"PATH": f"{top}/bin:{os.environ['PATH']}", "HOME": str(top), "TMPDIR": str(top),
                       "LANG": "C.UTF-8", "PROGRAMS": str(PROGRAMS)}
        self.addCleanup(subprocess.run, [top / "tools/demo", "stop"], env=environment, capture_output=True, check=True)
        self.terminal = self.enterContext(Shell(top, environment))

    def type_commands(self, block):
        for command in re.findall(r".*<<'END'\n(?s:.*?)\nEND|.+", block):
            self.output = output = self.terminal.type(command)
            if self.terminal.prompt != "$ ":
                output += self.terminal.type("exit")
            self.assertEqual(self.terminal.status, 0, f"{command}\n{output}")

    def type_session(self, block):
        for prompt, command, shown in steps(block.replace(DEMO_PORTS, self.ports)):
            self.assertEqual(self.terminal.prompt, prompt, f"the prompt before: {command}")
            output = self.terminal.type(command)
            self.assertTrue(matches(shown, output), f"{command}\nThe page shows {shown}, but this came:\n{output}")
            self.has_failed |= re.search("^(FAILED|error )", output, re.MULTILINE) is not None
            if self.terminal.prompt == "$ ":
                self.assertEqual(self.terminal.status, int(self.has_failed), command)
                self.has_failed = False

    def type_console(self, block):
        """A page may begin at the prompt of tools/run without showing that command again.

        In virtual time, a busy machine cannot change the replies. //tests/prompt:first_session_test types the
        openings at a plain tools/run, which starts the node without `serve`. //tests/prompt:record_test records the
        tutorial's session with real clocks.
        """
        starts_client = self.terminal.prompt == "$ " and block.startswith("n1 @0> ")
        block = f"$ tools/run\n…\n{block}" if starts_client else block
        self.type_session(block.replace("$ tools/run\n", "$ tools/run --replayable\n"))

    def type_page(self, name, left_out=()):
        """Returns the other blocks that were not typed."""
        shown = [("docker" if block.startswith("docker ") else kind, block)
                 for kind, block in blocks(name) if (kind, block) not in left_out]
        self.assertGreater(len(shown), 3)
        typists = {"sh": self.type_commands, "console": self.type_console, "json": lambda block: self.assertEqual(self.output, block)}
        for kind, block in shown:
            if kind in typists:
                typists[kind](block)
        return [block for kind, block in shown if kind not in typists]

    def test_the_exchange_in_readme_is_that_of_a_transcript(self):
        def without_ids(body):
            return {key: value for key, value in body.items() if key not in ("msg_id", "in_reply_to")}

        shown = re.findall(r"^Re(?:quest|sponse): +(.*)", pathlib.Path("README.md").read_text(encoding="utf-8"), re.MULTILINE)
        lines = pathlib.Path("testdata/ryw/protocol_exchanges.jsonl").read_text(encoding="utf-8").split("\n")
        replayed = (without_ids(json.loads(line).get("body", {})) for line in lines if line)
        self.assertEqual(len(shown), 6)
        for body in shown:
            self.assertTrue(without_ids(json.loads(body)) in replayed, body)  # each search goes on after the last one

    def test_the_excerpt_in_readme_is_the_end_of_a_transcript(self):
        (excerpt,) = examples("README.md", "jsonl")
        whole = pathlib.Path("testdata/ryw/waits_then_serves.jsonl").read_text(encoding="utf-8")
        self.assertEqual(whole[-len(excerpt) - 1:], f"\n{excerpt}")

    def test_readme_and_then_the_tutorial_in_one_checkout(self):
        self.open_terminal()
        not_typed = self.type_page("README.md", left_out=section_blocks("README.md", "In your application"))
        self.assertEqual([block[:7] for block in not_typed], ["Request", '{"delay', "docker "])
        # //tests/node:dev_test runs this block.
        self.assertEqual([block[:27] for block in self.type_page("docs/tutorial.md")], ["$ tidemark-node serve --dev"])

    def test_a_new_cluster_refuses_the_indexes_in_readme(self):
        shown = re.findall(r"^Request: +(.*)", pathlib.Path("README.md").read_text(encoding="utf-8"), re.MULTILINE)
        bodies = [{"type": "init", "msg_id": 0, "node_id": "n1", "node_ids": ["n1"]}, *map(json.loads, shown)]
        lines = "".join(json.dumps({"src": "c1", "dest": "n1", "body": body}) + "\n" for body in bodies)
        node = subprocess.run(["node/node"], input=lines, capture_output=True, text=True, check=True)
        replies = [json.loads(line)["body"] for line in node.stdout.splitlines()]
        self.assertEqual([reply.get("reason", reply["type"]) for reply in replies],
                         ["init_ok", "write_ok", "token_from_future", "token_from_future"])

    def test_the_command_for_maelstrom(self):
        self.open_terminal()
        self.type_commands(examples("docs/maelstrom.md", "sh")[0])

    def test_the_regression_test_of_a_failed_run(self):
        self.open_terminal()
        self.type_session(examples("docs/run.md", "console", "The test of a failed run")[0])

    def test_other_output_does_not_match(self):
        shown = ["ok at index 4 (n1, 9 ms)", "…", "by …"]
        self.assertTrue(matches(shown, "ok at index 4 (n1, 12 ms)\nby n2\n"))
        self.assertTrue(matches(shown, "ok at index 4 (n1, 12 ms)\na\nb\nby n2\n"))
        self.assertFalse(matches(shown, "ok at index 5 (n1, 12 ms)\nby n2\n"))
        self.assertFalse(matches(shown, "ok at index 4 (n1, 12 ms)\nby n2\nerror\n"))
        self.assertFalse(matches([], "error\n"))


if __name__ == "__main__":
    unittest.main()
