"""The programs in this package, and the commands that start them."""

import os
import pathlib
import signal
import sys

_BIN = pathlib.Path(__file__).absolute().with_name("bin")
CLIENT_PROGRAM = str(_BIN / "tidemark")
NODE_PROGRAM = str(_BIN / "tidemark-node")


def _exec(program: str) -> None:
    for number in signal.SIGPIPE, signal.SIGXFSZ:  # Python ignores these, and the program would inherit that
        signal.signal(number, signal.SIG_DFL)
    os.execv(program, [program, *sys.argv[1:]])


def client() -> None:
    _exec(CLIENT_PROGRAM)


def node() -> None:
    _exec(NODE_PROGRAM)
