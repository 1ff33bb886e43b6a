"""Checks the commands that README and these pages show: it runs them, or checks that their programs know the flags in them."""
import functools
import os
import re
import shlex
import subprocess
import sys
import unittest

from rig.pages import blocks_in

PROGRAMS = {"//harness": "harness/harness", "//verification/fuzz_peers": "verification/fuzz_peers/fuzz_peers"}


def commands():
    for page in PAGES:
        with open(page, encoding="utf-8") as file:
            text = file.read()
        for language, block in blocks_in(text):
            for line in block.replace("\\\n", " ").splitlines() if language in ("", "sh") else []:
                line = re.sub(r"\s+#\s.*", "", line).strip()
                if re.match(r"(bazel|bazel-bin/\S+|tools/\S+|echo|printf|maelstrom|node|client_cli)(\s|$)", line):
                    yield page, line


def help_of(program, words):
    """Returns the help of the program, or of its subcommand if `words` begin with one."""
    subcommand = [word for word in words[:1] if re.fullmatch(r"[a-z-]+", word)]
    done = subprocess.run([program, *subcommand, "--help"], capture_output=True, text=True, check=True)
    return done.stdout


def flags(words):
    return {word.split("=")[0] for word in words if re.match(r"--[a-z]", word)}


def flags_in(text):
    return set(re.findall(r"--[a-z][a-z-]*", text))


def reference():
    with open("docs/commands.md", encoding="utf-8") as file:
        return file.read()


def client_says(lines):
    client = ["client_cli/client_cli", "--nodes=1", "--node=node/node"]
    return subprocess.run(client, input=lines, capture_output=True, text=True, check=True).stdout


@functools.cache
def client_commands():
    """Returns the help of all commands at the prompt."""
    return client_says("".join(f"help {name}\n" for name in re.findall(r"^  ([a-z]+) ", client_says("help"), re.M)))


class Commands(unittest.TestCase):
    def check(self, program, words):
        known = help_of(program, words)
        for flag in flags(words):
            self.assertRegex(known, re.escape(flag) + r"\b")

    def test_there_are_some(self):
        self.assertGreater(len(list(commands())), 30)

    def test_bazel_runs_programs_with_flags_that_they_know(self):
        checked = 0
        for page, line in commands():
            for part in line.split("&&"):
                words = shlex.split(part)
                if words[:2] != ["bazel", "run"] or "--" not in words:
                    continue
                label = words[words.index("--") - 1]
                if label not in PROGRAMS:
                    continue
                with self.subTest(page=page, line=line):
                    self.check(PROGRAMS[label], words[words.index("--") + 1:])
                    checked += 1
        self.assertGreater(checked, 10)

    def test_the_short_help_fits_a_screen_and_names_only_known_flags(self):
        client, node, harness = "client_cli/client_cli", "node/node", "harness/harness"
        for program, words, more in [(client, [], client_commands()), (node, [], help_of(node, ["serve"])), (node, ["serve"], ""),
                                     (harness, [], help_of(harness, ["new"]) + help_of(harness, ["replay"])), (harness, ["run"], "")]:
            with self.subTest(program=program, words=words):
                short = subprocess.check_output([program, *words, "-h"], text=True)
                self.assertLessEqual(len(short.splitlines()), 30)
                self.assertIn("\nExamples:\n", short)
                self.assertLessEqual(flags_in(short), flags_in(help_of(program, words) + more))

    def test_the_examples_of_the_short_help_run(self):
        for program, example, shown in [("node/node", r"(?s)printf .*?\| node", "write_ok"),
                                        ("client_cli/client_cli", r"client_cli --nodes 3 -c .*", '"new"   served by')]:
            command = re.search(example, subprocess.check_output([program, "-h"], text=True))[0]
            self.assertIn(shown, subprocess.check_output(["bash", "-c", f"PATH=$PWD/node:$PWD/client_cli; {command}"], text=True))

    def test_the_complete_help_begins_with_the_common_options(self):
        for program, flag in ("node/node", "--maelstrom"), ("client_cli/client_cli", "--connect"):
            self.assertRegex(help_of(program, []).split("\n\n")[1], rf"(?s)^Common options:.*\n  {flag} ")
        self.assertRegex(help_of("client_cli/client_cli", []), "(?s)last_write_index.*`hold`")

    def test_maelstroms_node_takes_its_flags_and_it_gets_enough_clients(self):
        found = 0
        for page, line in commands():
            if line.startswith("maelstrom test"):
                with self.subTest(page=page, line=line):
                    words = shlex.split(line)
                    self.assertIn("2n", words, "lin-kv needs --concurrency 2n at least")
                    own = words[words.index("--") + 1:]
                    self.assertIn("--maelstrom", own)
                    done = subprocess.run(["node/node", *own], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
                    self.assertEqual(done.returncode, 0, done.stderr)
                    found += 1
        self.assertGreater(found, 0)

    def test_the_nodes_subcommands(self):
        for page, line in commands():
            words = shlex.split(line)
            if words[0] == "node" and words[1:2] != ["--test"]:  # that is Node.js
                with self.subTest(page=page, line=line):
                    self.check("node/node", words[1:])

    def test_the_client_knows_its_flags(self):
        for page, line in commands():
            words = shlex.split(line)
            if words[0] == "client_cli":
                with self.subTest(page=page, line=line):
                    self.assertLessEqual(flags(words), flags_in(help_of("client_cli/client_cli", []) + client_commands()))

    def test_the_reference_has_every_flag_and_no_other(self):
        helps = [help_of("client_cli/client_cli", []), client_commands()]
        helps += [help_of("node/node", [command]) for command in ("", "serve", "replica", "check", "dump", "upgrade", "restore", "check-backup")]
        commands_of_users = set(re.findall(r"^  ([a-z]+)  ", help_of("harness/harness", []), re.M)) - {"simulate", "explore"}
        helps += [help_of("harness/harness", [command]) for command in commands_of_users]
        self.assertEqual(flags_in(reference()), flags_in("".join(helps)) - {"--help-all", "--flag"})  # the second is an example

    def test_the_reference_has_every_command(self):
        for text in client_says("help"), help_of("harness/harness", []), help_of("node/node", []):
            names = re.findall(r"^  ([a-z]+) ", text, re.M)
            self.assertGreater(len(names), 3)
            for name in names:
                self.assertRegex(reference(), rf"`(node )?{name}[ `]")

    def test_tools_are_there(self):
        for page, line in commands():
            words = shlex.split(line)
            if words[0].startswith("tools/"):
                with self.subTest(page=page, line=line):
                    self.assertTrue(os.access(words[0], os.X_OK), words[0])


PAGES = sys.argv[1:]
if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
