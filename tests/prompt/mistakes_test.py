"""The client stores what was meant, or says that it has not."""

import subprocess
import termios
import unittest

from loopback import TIMEOUT, in_background
from rig.programs import temporary_folder
from rig.terminal import Terminal
from served import Served


class Mistakes(Served):
    def setUp(self):
        (self.node,) = self.serve(1)

    def stored(self, key):
        return self.node.ask(type="read", key=key).get("value")

    def test_a_txn_in_single_quotes_must_be_json(self):
        for operations in '[["w", "x", 1],]', '[["w", "x", 1]', "[[w, x, 1]]", '[["w", "x", True]]', "[":
            self.assertIn("is not JSON", self.client("-c", f"txn '{operations}'", status=1))
        self.client("-c", """txn []; txn '[]'; txn '[["w", "x", 2]]'""")
        self.assertEqual(self.stored("x"), 2)

    def test_a_file_option_that_is_taken_as_text_gets_a_warning(self):
        for words in ["k", "--file=a"], ["k", "--json-file=a", "--ttl=1h"], ["--file=a", "k"]:
            self.client("write", *words)
            self.assertRegex(self.errors, "^warning: --.*file=a is taken as text")
            self.assertEqual(self.stored(words[0]), words[1])
        file = temporary_folder(self) / "value"
        file.write_text("text")
        self.client(given=f"""write k '--file=a'\nwrite k "--file=a"\nwrite k --filed=a\nget --file=a\nwrite k --file {file}""")
        self.assertEqual((self.errors, self.stored("k")), ("", "text"))

    def test_raw_prints_a_line_for_a_read_that_cannot_be_split_into_words(self):
        self.client("write", "a", "A")
        for line in "get {user}.name", " GET\t'a", 'read "a', "incr [a", "take 'a'b", "count {":
            self.assertEqual(self.client("--raw", given=f"get a\n{line}\nget a", status=1), "A\n\nA\n", line)
        self.assertEqual(self.client("--raw", given="write {a\nget a", status=1), "A\n")

    def paste(self, text, *words, status):
        """Types the text and Ctrl-D at a client whose stdout is a pipe. Returns stdout and stderr."""
        with Terminal(self.command(*words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as terminal:
            modes = terminal.modes()
            modes[3] &= ~termios.ECHO
            termios.tcsetattr(terminal.descriptor, termios.TCSANOW, modes)
            in_background(terminal.press, text + "\x04")
            shown = terminal.process.communicate(timeout=TIMEOUT)[0]
            self.assertEqual(terminal.process.returncode, status, shown)
            return shown

    def test_a_line_that_the_terminal_has_cut_fails_and_the_next_line_runs(self):
        shown = self.paste(f"\nwrite long {'a' * 5000}\nwrite fits {'a' * 4083}\n", status=1)
        self.assertRegex(shown, "^line 2: nothing was done, because the terminal cuts")
        self.assertEqual((self.stored("long"), self.stored("fits")), (None, "a" * 4083))

    def test_a_value_that_the_terminal_has_cut_is_not_written(self):
        for text in "a" * 5000 + "\n", "a" * 5000 + "\x04", "first\n" + "a" * 4096 + "\nlast\n":
            self.assertIn("the terminal cuts", self.paste(text, "write", "k", "--file", "-", status=1))
        self.assertIn("the terminal cuts", self.paste('{"key": "k", "value": [10' + ",10" * 2000 + "\n]}\n", "import", status=1))
        self.assertIsNone(self.stored("k"))
        text = ("a" * 4094 + "\n") * 3
        self.paste(text, "write", "k", "--file", "-", status=0)
        self.assertEqual(self.stored("k"), text)

    def test_a_pipe_cuts_nothing(self):
        for size in 4087, 4088, 4095, 4096, 70_000:
            self.client(given=f"write a {'a' * size}\n")
            self.client("write", "b", "--file", "-", given="a" * size)
            self.assertEqual((self.stored("a"), self.stored("b")), ("a" * size,) * 2)


if __name__ == "__main__":
    unittest.main()
