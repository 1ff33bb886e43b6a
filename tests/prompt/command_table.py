"""A valid line for each command that `help all` lists, so that a new command joins the tests by itself."""

import pathlib
import re

from loopback import Node, wait_for
from rig.programs import CLIENT, run

PLACEHOLDERS = {"KEY": "k", "PREFIX": "k", "VALUE": "1", "FROM": "1", "TO": "2", "NODE": "n1", "FILE": "file", "MS": "0",
                "NAME": "held", "COMMAND": "true", "WRITER": "1", "SEQ": "1"}
# What a command needs to succeed and to end, although its usage calls that optional.
ENDINGS = {"watch": "--for 1ms", "fate": "00000000000000ab", "import": "keys.jsonl", "transfer": "n1"}
OTHER_FORMS = ["backup -", "backup folder --keep 1", "export file", "limit 1GB", "members --wait", "status leader",
               "members add n2 127.0.0.1:1 --learner", "members add n2 127.0.0.1:1 --learner --if-missing",
               "txn w k 2", "watch --key k --for 1ms", "write k --file keys.jsonl"]


def usages() -> list[str]:
    return re.findall(r"^  (\S.{34}) ", run(CLIENT, "help", "all").stdout, re.MULTILINE)


def lines() -> list[list[str]]:
    found = []
    for usage in usages():
        name, *words = re.sub(r"\[.*?\]|…|\|.*", "", usage).split()
        found.append([name, *(PLACEHOLDERS[word] if word.isupper() else word for word in words), *ENDINGS.get(name, "").split()])
    assert ["cas", "k", "1", "2"] in found, found
    return found + [line.split() for line in OTHER_FORMS]


def prepare(node: Node, folder: pathlib.Path) -> None:
    """Undoes the earlier lines, so that the next one can succeed."""
    (folder / "keys.jsonl").write_text('{"key": "k", "value": 1}\n')
    if len(node.ask(type="members").get("members", [])) > 1:
        node.ask(type="remove_member", node="n2", wait=True)
    wait_for(lambda: node.ask(type="write", key="k", value=1)["type"] == "write_ok")
