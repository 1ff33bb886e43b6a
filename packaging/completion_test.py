"""The shells complete each name of a flag, and a file wherever a flag names a program.

A help text that cannot be read gives no completions and no man page.
"""
import pathlib
import shutil
import unittest
from unittest import mock

import manuals
from rig.programs import HARNESS, run, temporary_folder

# Each script gets the file of completions and the typed words, and prints what Tab offers.
BASH = """compopt() { echo kv.py; }
          . "$1"; shift; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); "_$1"; echo "${COMPREPLY[@]}" """
ZSH = """compadd() { shift; local found=(${(M)@:#$PREFIX*}); echo $found; (($#found)) }
         compset() { false }; _files() { echo kv.py }
         file=$1; shift; words=("$@") CURRENT=$# PREFIX=$@[-1]; () { . $file }"""
FISH = 'source $argv[2]; complete -C "$argv[3..]"'


class Completion(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.program = manuals.read_help(pathlib.Path(HARNESS))

    def check(self, text, *shell):
        if not shutil.which(shell[0]):
            self.skipTest(f"{shell[0]} is not installed")
        folder = temporary_folder(self)
        (folder / "completions").write_text(text)
        (folder / "kv.py").touch()
        for typed, offer in [("run --b", "--bin"), ("run --no", "--node"), ("run --no", "--nodes"), ("run --no", "--node-count"),
                             ("run -", "-w"), ("replay --no", "--node"), ("replay --b", "--bin"),
                             ("run --bin k", "kv.py"), ("replay --node k", "kv.py"), ("merge --bin k", "kv.py")]:
            with self.subTest(typed):
                said = run(*shell, "0", "./completions", "harness", *typed.split(), cwd=folder, env={"HOME": str(folder)}).stdout
                self.assertIn(offer, said.split())

    def test_bash(self):
        self.check(manuals.for_bash(self.program), "bash", "-c", BASH)

    def test_zsh(self):
        self.check(manuals.for_zsh(self.program), "zsh", "-fc", ZSH)

    def test_fish(self):
        self.check(manuals.for_fish(self.program), "fish", "--no-config", "-c", FISH)


class UnreadableHelp(unittest.TestCase):
    def expect_failure(self, text, message):
        folder = temporary_folder(self)
        with mock.patch("manuals.output_of", return_value=text), self.assertRaisesRegex(SystemExit, message):
            manuals.main(folder, folder / "share")
        self.assertFalse((folder / "share").exists())

    def test_no_manual_is_written_from_a_help_in_another_layout(self):
        for text in "", "A store\n\ntidemark [OPTIONS]\n\nOptions:\n  -h,--help\n", "A store\nUsage: tidemark\n\nOptions: --help\n":
            with self.subTest(text):
                self.expect_failure(text, "cannot read the output of `tidemark --help`")

    def test_no_manual_is_written_without_commands(self):
        self.expect_failure("A store\nUsage: tidemark\n\nOptions:\n  -h,--help\n", "cannot find the commands")


if __name__ == "__main__":
    unittest.main()
