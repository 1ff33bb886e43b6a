#!/usr/bin/env python3
"""A correct node without data of its own: it passes each request on to Maelstrom's service lin-kv."""
import json
import sys
from typing import Any


def send(src: str, dest: str, body: dict[str, Any]) -> None:
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


def main() -> None:
    requests = {}
    for number, message in enumerate(map(json.loads, sys.stdin), 1):
        node, body = message["dest"], message["body"]
        if body["type"] == "init":
            send(node, message["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
        elif message["src"] != "lin-kv":
            requests[number] = message
            fields = {name: body[name] for name in ("key", "value", "from", "to") if name in body}
            send(node, "lin-kv", {"type": body["type"].removeprefix("ryw_"), "msg_id": number, **fields})
        else:
            request = requests.pop(body["in_reply_to"])
            kind = "error" if body["type"] == "error" else request["body"]["type"] + "_ok"
            index = {"commit_index": 1} if kind == "write_ok" else {}  # every read is linearizable, so any will do
            send(node, request["src"], body | index | {"type": kind, "in_reply_to": request["body"]["msg_id"]})


if __name__ == "__main__":
    main()
