"""Runs the examples of a page: commands with their output, and transcripts that pass or fail.

  transcript_page_test.py PAGE HARNESS NODE [--write]     with --write, writes the output of the commands into the page
"""
import os
import re
import subprocess
import sys
import tempfile
import unittest

PAGE, HARNESS, NODE = (os.path.abspath(path) for path in sys.argv[1:4])
EXAMPLE = os.path.abspath("examples/ryw_nodes/virtual_clock.py")
with open(PAGE, encoding="utf-8") as file:
    TEXT = file.read()


def blocks(info):
    return re.findall(rf"^```{info}\n(.*?)^```$", TEXT, re.M | re.S)


def harness(*arguments):
    return subprocess.run([HARNESS, *arguments, "--node", NODE], capture_output=True, text=True, check=False)


def steps(block):
    """Splits a block into commands, which may have a here-document, and their output."""
    command, output, end = None, [], None
    for line in block.splitlines():
        if end:
            command += "\n" + line
            end = None if line == end else end
        elif line.startswith("$ "):
            if command is not None:
                yield command, output
            command, output = line[2:], []
            document = re.search(r"<<'(\w+)'", line)
            end = document and document.group(1)
        else:
            output.append(line)
    yield command, output


def run(command):
    """Runs a command as the page writes it, and returns its output without times."""
    # In virtual time, a busy machine cannot turn the example node's wait into a redirect.
    command = command.replace("--clock real --node examples/ryw_nodes/right.py", f"--node {EXAMPLE}")
    uses_node = command.startswith("harness replay") and "--node" not in command
    shell = f'harness() (exec -a harness "{HARNESS}" "$@" {f"--node {NODE}" if uses_node else ""})\n'
    environment = {key: value for key, value in os.environ.items() if key != "TEST_SRCDIR"}
    done = subprocess.run(["bash", "-c", shell + command], capture_output=True, text=True, env=environment, check=False)
    text = (done.stdout + done.stderr).replace(f" --node={NODE}", "")
    text = re.sub(r"(?m)^harness \w+: at work for .*\n", "", text)  # on a busy machine
    return [re.sub(r"(jsonl  )\d+ ms$", r"\g<1>7 ms", line) for line in text.splitlines()]


class Page(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        os.chdir(folder.name)

    def test_commands_print_what_the_page_says(self):
        self.assertGreater(len(blocks("console")), 2)
        for block in blocks("console"):
            for command, output in steps(block):
                with self.subTest(command=command):
                    self.assertEqual("\n".join(run(command)), "\n".join(output))

    def test_transcripts_pass_or_fail_as_the_page_says(self):
        for info, status in ("jsonl passes", 0), ("jsonl fails", 1):
            self.assertGreater(len(blocks(info)), 0)
            for block in blocks(info):
                with self.subTest(block=block):
                    with open("example.jsonl", "w", encoding="utf-8") as example:
                        example.write(block)
                    done = harness("replay", "example.jsonl")
                    self.assertEqual(done.returncode, status, done.stdout + done.stderr)


def write():
    """Writes what the commands print today into the page."""
    def renew(match):
        parts = [("$ " + command, run(command)) for command, _ in steps(match.group(1))]
        return "```console\n" + "".join(line + "\n" for command, output in parts for line in [command, *output]) + "```"
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        text = re.sub(r"^```console\n(.*?)^```$", renew, TEXT, flags=re.M | re.S)
    with open(PAGE, "w", encoding="utf-8") as page:
        page.write(text)


if __name__ == "__main__":
    if "--write" in sys.argv:
        write()
    else:
        unittest.main(argv=sys.argv[:1])
