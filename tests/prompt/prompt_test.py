"""Types at the prompt on a pseudo-terminal, with the keys of several terminals."""

import itertools
import os
import pathlib
import re
import socket
import tempfile
import unittest

from rig.programs import temporary_folder
from rig.terminal import Terminal

LOCAL = ["client_cli/client_cli", "--node=client_cli/testing/steady_node.sh", "--nodes=1", "--timeout-ms=60000"]
PROMPT = r"(n1|127\.0\.0\.1:\d+) @\d+> \Z"

WORD_LEFT = ["\x1b[1;5D", "\x1b[1;3D", "\x1b[1;9D", "\x1b[5D", "\x1bO5D", "\x1bOd", "\x1b\x1b[D", "\x1b\x1bOD", "\x1bb"]
WORD_RIGHT = ["\x1b[1;5C", "\x1b[1;3C", "\x1b[5C", "\x1bOc", "\x1b\x1b[C", "\x1bf"]
HOME = ["\x1b[H", "\x1bOH", "\x1b[1~", "\x1b[7~", "\x1b[1;5H", "\x01"]
END = ["\x1b[F", "\x1bOF", "\x1b[4~", "\x1b[8~", "\x1b[1;2F", "\x05"]
LEFT = ["\x1b[D", "\x1bOD", "\x1b[1;2D"]
DELETE_WORD = ["\x1b[3;5~", "\x1b[3;3~", "\x1b[3^", "\x1bd"]
WITHOUT_EFFECT = [
    "\x1bOP", "\x1b[1;2P", "\x1bO2Q", "\x1b[15~", "\x1b[24;5~", "\x1b[11^", "\x1b[23$", "\x1b[23@", "\x1b[[A",
    "\x1b[2~", "\x1b[5~", "\x1b[6~", "\x1b[Z", "\x1b[I", "\x1b[E", "\x1b[97;5u", "\x1b[<0;10;5M", "\x1b[?1;2c",
    "\x1b[?2004;1$y", "\x1b]11;rgb:0/0/0\x07", "\x1bP>|xterm\x1b\\", "\x1b(B", "\x1bz", "\x1b!", "\x1b[1;",
]


class Prompt(unittest.TestCase):
    def start(self, *flags: str, **variables: str) -> str:
        folder = temporary_folder(self)
        environment = {"HOME": folder, "TMPDIR": folder, "TERM": "xterm", **variables}
        command = [word for word in LOCAL if word != "--nodes=1" or "--nodes=3" not in flags]
        if any(flag.startswith("--connect") for flag in flags):
            command = [word for word in command if not word.startswith("--node")]
        self.terminal = self.enterContext(Terminal([*command, *flags], env=environment))
        return self.terminal.until(PROMPT)

    def enter(self, keys: str) -> str:
        """Returns what is shown between the line and the next prompt."""
        self.terminal.press(keys + "\r")
        shown = self.terminal.until(r"(?s)\n.*" + PROMPT)
        return re.sub(PROMPT, "", shown[shown.index("\n") + 1:]).replace("\r", "")

    def complete(self, keys: str, completed: str) -> str:
        self.terminal.press(keys + "\t")
        self.terminal.until(completed)
        return self.enter("")

    def writes(self, keys: str, value: str) -> None:
        self.assertIn("ok at index", self.enter(keys), repr(keys))
        self.assertEqual(self.enter("get k --raw"), value + "\n", repr(keys))

    def test_editrc_may_choose_an_editor_and_bind_keys_without_losing_ours(self) -> None:
        home = temporary_folder(self)
        for editrc, keys in [("bind -v", "rite k ab\x1b0iw"), ("# mine\n\ntidemark:bind -e\r\n", "write k abc\x02\x1b[3~"),
                             ("bind -e\nbind ^W ed-move-to-beg\npython:bind -e\n", "rite k ab\x17w")]:
            (home / ".editrc").write_text(editrc)
            self.start(HOME=str(home), NO_COLOR="1")
            self.assertIn("read KEY", self.complete("help rea", "d"))
            self.writes(keys, "ab")

    def test_with_vi_keys_a_sequence_moves_the_cursor_and_is_never_run_as_commands(self) -> None:
        home = temporary_folder(self)
        (home / ".editrc").write_text("bind -v\n")
        self.start(HOME=str(home), NO_COLOR="1")
        for key, escapes in itertools.product([*WORD_LEFT[:-1], *WORD_RIGHT[:-1], *HOME[:-1], *END[:-1], *LEFT], ["", "\x1b"]):
            self.writes(f"write k abcdef{LEFT[0] * 3}{escapes}{key}", "abcdef")
            self.writes(f"write k abcdef{escapes}{key}", "abcdef")
        self.writes(f"write k abcdef\x1b{LEFT[0]}x", "abcdf")
        self.writes(f"write k abcdef\x1b{LEFT[0]}\x1b[3~", "abcdf")

    def test_editing_keys(self) -> None:
        for term in "xterm-256color", "rxvt", "screen", "linux":
            self.start(TERM=term, NO_COLOR="1")
            for key in WORD_LEFT:
                self.writes(f"write k value{key}a", "avalue")
            for key in WORD_RIGHT:
                self.writes(f"write value\x01{key} k", "value")
            for home, end in zip(HOME, END, strict=True):
                self.writes(f"rite k a{home}w{end}b", "ab")
            for key in LEFT:
                self.writes(f"write k abc{key}{key}\x1b[3~\x1b[Cd", "acd")
            for key in DELETE_WORD:
                self.writes(f"write k old\x1bb{key}new", "new")
            self.writes("write k old\x17new", "new")
            self.writes("write k old\x1b\x7fnewer", "newer")
            self.writes("wrong v\x1b[D\x15write k ", "v")

    def test_other_sequences_insert_nothing(self) -> None:
        self.start(NO_COLOR="1")
        for number, key in enumerate(WITHOUT_EFFECT):
            self.writes(f"write k a{number}{key}é", f"a{number}é")
        self.writes("write k b\x1b", "b")
        self.writes("\x1b[200~write\tk\tpasted\x1b[201~", "pasted")

    def test_a_key_ends_a_search(self) -> None:
        self.start(NO_COLOR="1")
        for number, key in enumerate([WORD_LEFT[0], WORD_RIGHT[0], LEFT[0], HOME[0], END[0], "\x1bb", "\x1bOP"]):
            self.writes(f"write k v{number}", f"v{number}")
            self.terminal.press(f"\x12k v{number}{key}\x05!")
            self.terminal.until(r"(?s)bck.*!")
            self.writes("", f"v{number}!")

    def test_hints(self) -> None:
        self.start(NO_COLOR="1")
        self.assertIn("no wildcard", self.enter("keys *"))
        self.assertIn('the ; is part of "k;"', self.enter("get k;"))
        self.assertIn("nothing was written, because the ; of 1;", self.enter("write k 1;"))
        for meant in "write 'k;' 'a;'", 'write * "a;"', "get k;", "keys *":
            self.assertNotRegex(self.enter(meant), "is part of|wildcard")

    def test_tab_completes_what_works(self) -> None:
        self.start(NO_COLOR="1")
        self.assertIn('"type": "error"', self.complete("get k --j", "son"))
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.start("--connect", f"127.0.0.1:{closed.getsockname()[1]}", NO_COLOR="1")
            self.assertIn("read KEY", self.complete("help rea", "d"))

    def test_pasted_text_is_never_completed(self) -> None:
        self.start(NO_COLOR="1")
        self.enter("write kept 1")
        for begin, end in ("", ""), ("\x1b[200~", "\x1b[201~"):
            self.writes(f"{begin}write k\tpasted{end}", "pasted")
            self.assertIn("ok at index", self.enter(f"{begin}delete\t\tk{end}"))
            self.assertIn("error 20", self.enter(f"{begin}delete k\t{end}"))
        self.assertEqual(self.enter("get kept --raw"), "1\n")

    def test_tabs_that_come_with_text_are_inserted_although_nothing_follows(self) -> None:
        self.start(NO_COLOR="1", TERM="dumb")
        self.enter("write kept 1")
        for keys, shown in (b"delete\tke", r"ke\Z"), (b"delete\tke\t", r"ke(pt)? +\Z"):
            self.terminal.press(keys)
            self.terminal.until(shown)
            self.assertIn("error 20", self.enter(""))

    def test_a_tab_that_is_typed_in_quotes_is_inserted(self) -> None:
        self.start(NO_COLOR="1", TERM="dumb")
        self.terminal.press(b"write k 'a\t")
        self.terminal.until(r"'a[ \a]")
        self.enter("b'")
        self.assertEqual(self.enter("get k").split()[0], r'"a\tb"')

    def test_the_terminal_marks_pasted_text_until_the_client_exits(self) -> None:
        self.assertNotIn("\x1b", self.start(TERM="dumb"))
        self.assertIn("\x1b[?2004h", self.start())
        self.terminal.press(b"exit\r")
        self.terminal.until(r"\x1b\[\?2004l")

    def test_a_sequence_may_arrive_in_parts(self) -> None:
        self.start(NO_COLOR="1")
        self.terminal.press(b"write k value\x1b[1;")
        self.terminal.until("value")
        self.writes("5Da", "avalue")

    def test_a_line_is_stored_as_it_was_typed_or_refused(self) -> None:
        self.start(NO_COLOR="1")
        self.writes("write k \ufffd", "\ufffd")
        for keys in "write k Müller".encode("latin-1"), b"write k a\xc2\x85b", b"\x1b[200~write k ab\x7f\x1b[Dc\x1b[201~":
            self.terminal.press(keys + b"\r")
            self.assertIn("nothing was done", self.terminal.until(r"(?s)\n.*" + PROMPT))
        self.assertEqual(self.enter("get k --raw"), "\ufffd\n")
        self.terminal.press(b"write k M\xfc")
        self.writes("\x7fu", "Mu")

    def test_pasted_text_may_have_line_ends_but_no_editing_keys(self) -> None:
        self.start(NO_COLOR="1")
        for key in "\x01", "\x7f", "\x1b[D":
            self.assertIn("nothing was done", self.enter(f"\x1b[200~write k ab{key}\x1b[201~"), repr(key))
        for end in b"\r", b"\n":
            self.terminal.press(b"\x1b[200~write k 1" + end + b"\x1b[201~")
            self.assertIn("ok at index", self.terminal.until(r"(?s)\n.*" + PROMPT))

    def test_a_character_and_the_end_of_a_paste_may_arrive_in_parts(self) -> None:
        self.start(NO_COLOR="1")
        for first, rest in (b"write k caf\xc3", b"\xa9"), (b"\x1b[200~write k caf\x1b[20", b"1~\xc3\xa9"):
            self.terminal.press(first)
            self.terminal.until("caf")
            self.terminal.press(rest)
            self.writes("", "café")

    def test_a_sequence_may_pause_after_its_first_byte(self) -> None:
        self.start(NO_COLOR="1")
        self.terminal.press(b"write k value\x1b")
        self.terminal.until("value")
        self.writes("[15~s", "values")

    def test_ctrl_space_inserts_nothing(self) -> None:
        self.start(NO_COLOR="1")
        self.writes("write k a\0b", "ab")

    def test_the_history_recalls_what_was_typed(self) -> None:
        state = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "new", "folder")
        for value in "山田\u3000太郎", "a\u2003\u200d\\040\\^@é", "x" * 3000:
            self.start(NO_COLOR="1", XDG_STATE_HOME=str(state))
            self.enter(f"write k '{value}'")
            self.start(NO_COLOR="1", XDG_STATE_HOME=str(state))
            self.writes("\x1b[A", value)

    def test_a_history_loads_in_any_state(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tidemark_history")
        for text, value in [(b"_HiStOrY_V2_\nwrite\\040k\\040a\\-0\\^@b\nwrite\\040k\\040a\\040\\^Cb\n", "a\u3000b"),
                            (b"\xef\xbb\xbfwrite k edited\r\n\r\nwrite k M\xfcller\r\n", "edited"),
                            (b"".join(b"write k %d\n" % i for i in range(20_000)) + b"write k last", "last"),
                            (b"_HiStOrY_V2_\nwrite k unended", "unended")]:
            file.write_bytes(text)
            self.assertNotIn("not kept", self.start(NO_COLOR="1", XDG_STATE_HOME=str(file.parent)))
            self.writes("\x1b[A", value)
            lines = file.read_text("utf-8", "replace").splitlines()
            self.assertEqual(lines[-2], f"write\\040k\\040{value}")
            self.assertLess(len(lines), 2000)

    def test_a_history_that_cannot_be_kept_says_why_once(self) -> None:
        for make, why in [(os.mkdir, "no regular file"), (os.mkfifo, "no regular file"),
                          (lambda path: path.write_text("get x\n", "utf-16"), "UTF-16"),
                          (lambda path: path.symlink_to("/dev/full"), "No space left"),
                          (lambda path: path.symlink_to("missing/file"), "cannot write")]:
            state = self.enterContext(tempfile.TemporaryDirectory())
            make(pathlib.Path(state, "tidemark_history"))
            shown = self.start(NO_COLOR="1", XDG_STATE_HOME=state) + self.enter("write k 1")
            self.assertRegex(shown, f"The history is not kept: .*{why}")
            self.assertRegex(self.enter("\x1b[A"), "^ok at index")
        self.assertIn("HOME is not set", self.start(HOME=""))

    def test_a_history_that_cannot_be_opened_is_not_taken_for_an_empty_one(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tidemark_history")
        file.symlink_to(file)
        self.assertIn("not kept: cannot read", self.start(XDG_STATE_HOME=str(file.parent)))

    def test_the_help_lists_the_commands_that_only_tidemarks_nodes_have(self) -> None:
        self.start(TERM="dumb")
        self.assertIn("members", self.enter("help"))

    def test_the_help_in_json_is_not_shortened_for_the_screen(self) -> None:
        self.assertNotIn("Tidemark", self.start("--json", TERM="dumb"))
        self.assertIn("read replicas", self.enter("help"))

    def test_the_greeting_says_if_no_node_has_answered_and_json_has_none(self) -> None:
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            connect = f"--connect=127.0.0.1:{closed.getsockname()[1]}"
            self.assertIn("Tidemark: not connected", self.start(connect))
            self.assertNotIn("Tidemark:", self.start(connect, "--json"))

    def test_the_greeting_and_the_help_fit_a_small_screen(self) -> None:
        greeting = self.start("--nodes=3", TERM="dumb")
        listed = self.enter("help")
        self.assertLess(max(map(len, (greeting + listed).splitlines())), 80)
        self.assertLessEqual(len(listed.splitlines()), 22)
        self.assertIn("`help all`", listed)
        self.assertIn("Show the tree of read replicas", self.enter("help all"))

    def test_colours(self) -> None:
        self.start()
        self.assertRegex(self.enter("write k 1"), "^\x1b\\[32mok at index .*\x1b\\[0m\n$")
        self.assertRegex(self.enter("get none"), "^\x1b\\[31merror 20: .*\x1b\\[0m\n$")
        self.assertNotIn("\x1b", self.enter("get k --json"))
        self.enter(r'write k "\u001b[2J"')
        self.assertEqual(self.enter("get k --raw"), "\\x1b[2J\n")
        for variables in {"NO_COLOR": "1"}, {"TERM": "dumb"}:
            self.start(**variables)
            self.assertNotIn("\x1b", self.enter("write k 1") + self.enter("get none"))

    def test_habits(self) -> None:
        self.assertIn("--replayable", self.start("--stop-on-error", NO_COLOR="1"))
        self.assertRegex(self.enter("PING"), r"^PONG \(n1, \d+ ms\)\n$")
        self.assertEqual(self.enter("clear"), "\x1b[H\x1b[2J")
        self.assertIn("did you mean write?", self.enter("wirte k 1"))
        self.assertIn("did you mean --leader?", self.enter("get k --laeder"))
        self.assertNotIn("did you mean", self.enter("frobnicate"))
        self.assertIn("error 20", self.enter("get k --raw"))
        self.terminal.press(b"\\q\r")
        self.assertEqual(self.terminal.process.wait(), 1)


if __name__ == "__main__":
    unittest.main()
