"""Reviews pending changes in a terminal of 80 columns, as over ssh.

  review_terminal_test.py HARNESS NODE CONVERSATION
"""
import os
import re
import subprocess
import sys
import tempfile
import termios
import unittest

from loopback import wait_for
from rig.terminal import Terminal

HARNESS, NODE, CONVERSATION = (os.path.abspath(path) for path in sys.argv[1:4])

# The arrows in both modes and with modifiers, F3, the Linux console's F1, rxvt's Shift-Up, Alt-Up and Shift-Insert.
SEQUENCES = ["\033[A", "\033OA", "\033[1;5A", "\033OR", "\033[1;2R", "\033[[A", "\033[a", "\033\033[A", "\033[2$"]


def is_waiting(process):
    """Whether the process has ended or sleeps, as it does in a read."""
    with open(f"/proc/{process.pid}/stat", encoding="utf-8") as file:
        return file.read().rpartition(") ")[2][0] in "SZ"


class Review(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        os.chdir(folder.name)
        with open(CONVERSATION, encoding="utf-8") as file:
            self.right = file.read()
        self.wrong = self.right.replace('"at_ms": 2}', '"at_ms": 3}').replace('"at_ms": 104}', '"at_ms": 5}')
        self.assertNotEqual(self.right, self.wrong)
        with open("t.jsonl", "w", encoding="utf-8") as file:
            file.write(self.wrong)
        done = subprocess.run([HARNESS, "replay", "--node", NODE, "t.jsonl"], stdout=subprocess.DEVNULL, check=False)
        self.assertEqual(done.returncode, 1)

    def press(self, keys, split=False):
        """Presses each key when the keys are shown, with `split` one byte at a time. Returns what the terminal got."""
        environment = {key: value for key, value in os.environ.items() if key != "NO_COLOR"} | {"TERM": "xterm"}
        review = self.enterContext(Terminal([HARNESS, "review"], size=(24, 80), env=environment))
        shown = ""
        while "still pending" not in shown:
            shown += review.until("(?s).")
            if keys and shown.count("q quit") > shown.count("pressed "):
                while review.modes()[3] & termios.ICANON:  # until it waits for a single key
                    self.assertIsNone(review.process.poll())
                shown += "pressed " + keys[0]
                for byte in keys[0] if split else [keys[0]]:
                    review.press(byte)
                    if split:
                        wait_for(lambda: is_waiting(review.process))
                keys = keys[1:]
        self.assertEqual(review.process.wait(), 0)
        self.assertEqual(review.modes(), review.initial_modes, "the terminal is as it was")
        self.assertNotIn("\ufffd", shown, "the output is valid UTF-8")
        return shown

    def text(self):
        with open("t.jsonl", encoding="utf-8") as file:
            return file.read()

    def test_accepts_in_colour_and_within_the_width(self):
        shown = self.press("aa")
        self.assertEqual(self.text(), self.right)
        self.assertIn("\033[32m2\033[0m", shown)
        for line in re.sub(r"\033\[\d*m|pressed .", "", shown).splitlines():
            self.assertLessEqual(len(line), 80, line)

    def test_a_key_with_an_escape_sequence_decides_nothing(self):
        for keys, split in ([*SEQUENCES, "\033A"], False), (SEQUENCES, True):
            self.assertIn("0 accepted, 0 refused, 2 still pending", self.press([*keys, "q"], split))
        self.assertIn("2 accepted", self.press(["\033[A", "A"]))

    def test_an_unfinished_escape_sequence_does_not_keep_the_user_from_quitting(self):
        for keys in "\033q", "\033\x03", "\033[1;\x03":
            self.assertIn("0 accepted, 0 refused, 2 still pending", self.press([keys]))

    def test_changes_are_not_called_discarded_while_some_are_pending(self):
        self.assertIn("kept only the undecided changes of t.jsonl", self.press("rs"))
        self.assertIn("discarded changes of t.jsonl", self.press("r"))

    def test_ctrl_c_changes_nothing_else(self):
        self.press("r\x03")
        self.assertEqual(self.text(), self.wrong)
        self.assertIn("0 accepted, 0 refused, 1 still pending", self.press("q"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
