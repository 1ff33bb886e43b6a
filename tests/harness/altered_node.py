"""Tidemark's node behind a proxy that changes it: altered_node.py PROGRAM CHANGE [FLAGS]

CHANGE is a key of HARMLESS, HARMFUL or OTHERS. The first two assume the session of update_verdicts_test.py.
"""
import json
import os
import sys
from collections.abc import Callable
from typing import Any

Body = dict[str, Any]
# The type of the requests or replies that change, and the bodies that are sent in place of one.
Change = tuple[str, Callable[[Body], list[Body]]]


def sets(kind: str, **fields: Any) -> Change:
    return kind, lambda body: [body | fields]


def replaces(kind: str, old: str, new: str) -> Change:
    return kind, lambda body: [json.loads(json.dumps(body).replace(old, new))]


def with_only(body: Body, **fields: Any) -> Body:
    return fields | {name: body[name] for name in ("in_reply_to", "session") if name in body}


def becomes(kind: str, code: int, **fields: Any) -> Change:
    """The error with this code becomes a success."""
    return "error", lambda body: [with_only(body, type=kind, **fields) if body["code"] == code else body]


def fails(kind: str, code: int) -> Change:
    return kind, lambda body: [with_only(body, type="error", code=code)]


def repeats(kind: str, **fields: Any) -> Change:
    return kind, lambda body: [body, body | fields]


REPLIES = "write_ok", "ryw_read_ok", "read_ok", "cas_ok", "delete_ok", "txn_ok", "batch_read_ok", "scan_ok", "error"
HARMLESS: dict[str, Change] = {
    **{f"{kind} gains a field": sets(kind, note="new") for kind in REPLIES},
    **{f"{kind} has another order": (kind, lambda body: [dict(reversed(body.items()))]) for kind in REPLIES},
    **{f"{kind} has another msg_id": sets(kind, msg_id=99) for kind in REPLIES[:6]},
    **{f"{kind} gives another reason": sets(kind, reason="fresh") for kind in ("ryw_read_ok", "batch_read_ok", "scan_ok")},
    **{f"items of {kind} gain a field": replaces(kind, '{"key"', '{"size": 1, "key"') for kind in ("batch_read_ok", "scan_ok")},
    "an error has another text": sets("error", text="no"),
    "a missing key is null": becomes("ryw_read_ok", 20, value=None),
    "a missing key is empty": becomes("ryw_read_ok", 20, value=""),
    "a read is answered twice": repeats("read_ok"),
}
HARMFUL: dict[str, Change] = {
    **{f"{kind} is stale": replaces(kind, '"new"', '"old"') for kind in ("ryw_read_ok", "read_ok", "txn_ok", "batch_read_ok", "scan_ok")},
    **{f"{kind} invents a value": replaces(kind, '"new"', '"odd"') for kind in ("ryw_read_ok", "read_ok", "txn_ok", "batch_read_ok", "scan_ok")},
    **{f"{kind} is from the future": replaces(kind, '"new"', '"last"') for kind in ("ryw_read_ok", "txn_ok")},
    **{f"{kind} loses its value": replaces(kind, '"new"', "null") for kind in ("ryw_read_ok", "read_ok", "txn_ok", "batch_read_ok")},
    **{f"{kind} comes again, stale": repeats(kind, value="old") for kind in ("ryw_read_ok", "read_ok")},
    "a write is acknowledged and then refused": repeats("write_ok", type="error", code=11),
    "a read finds no key": fails("read_ok", 20),
    "a scan invents a key": replaces("scan_ok", '[{"key"', '[{"key": "a", "value": 1}, {"key"'),
    "a batch read omits its keys": sets("batch_read_ok", items=[]),
    "a scan is empty": sets("scan_ok", items=[], count=0),
    "a write does nothing": replaces("write", '"key": "x", "value": "new"', '"key": "other", "value": "new"'),
    "a write with a TTL does nothing": replaces("write", '"key": "t"', '"key": "other"'),
    "a key expires at once": replaces("write", '"ttl_ms": 3600000', '"ttl_ms": 1'),
    "a delete does nothing": replaces("delete", '"key": "x"', '"key": "y"'),
    "a deleted key returns": becomes("ryw_read_ok", 20, value="last"),
    "a cas ignores its condition": replaces("cas", '"from": "old"', '"from": "new"'),
    "a refused cas is acknowledged": becomes("cas_ok", 22, commit_index=99),
    "a cas is refused for no reason": fails("cas_ok", 22),
    "a cas writes another value": replaces("cas", '"to": "last"', '"to": "old"'),
    "a txn does not write": replaces("txn", '["w", "y", 1]', '["w", "other", 1]'),
    "a txn adds twice": replaces("txn", '["add", "n", 2]', '["add", "n", 4]'),
}
OTHERS: dict[str, Change] = {
    "a follower reports too low an index": sets("ryw_read_ok", follower_applied_index=1, reason="fresh"),
    "an empty string is null": replaces("read_ok", '"value": ""', '"value": null'),
    "an empty string is missing": fails("read_ok", 20),
    "a read finds an empty string": becomes("read_ok", 20, value=""),
    "1.0 is 1": replaces("read_ok", "1.0", "1"),
    "a missing key is 0": becomes("read_ok", 20, value=0),
    "a refused write is acknowledged": becomes("write_ok", 22, commit_index=99),
}


def forward(source: int, target: int, change: Change) -> None:
    kind, make_bodies = change
    with open(source, encoding="utf-8") as lines:
        for line in lines:
            message = json.loads(line)
            is_changed = message["body"]["type"] == kind and {"c1", "c2"} & {message["src"], message["dest"]}
            changed = [json.dumps(message | {"body": body}) + "\n" for body in make_bodies(message["body"])] if is_changed else [line]
            os.write(target, "".join(changed).encode())


def main() -> None:
    program, name, *flags = sys.argv[1:]
    change = (HARMLESS | HARMFUL | OTHERS)[name]
    reader, writer = os.pipe()
    changes_requests = change[0] not in REPLIES
    if os.fork():
        os.dup2(*((reader, 0) if changes_requests else (writer, 1)))
        os.execv(program, [program, *flags])
    os.close(reader if changes_requests else writer)
    forward(*((0, writer) if changes_requests else (reader, 1)), change)


if __name__ == "__main__":
    main()
