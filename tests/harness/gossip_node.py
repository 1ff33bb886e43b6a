#!/usr/bin/env python3
"""Nodes that gossip the values written to them. A read returns the largest that its node has heard of.

All messages of a node count up one msg_id, as in most libraries for Maelstrom.
"""
import itertools
import json
import sys
import threading
import time
from typing import Any

INTERVAL_SECONDS = 0.02


class Node:
    def __init__(self) -> None:
        self.name = ""
        self.peers: list[str] = []
        self.largest: int | None = None
        self.numbers = itertools.count(1)
        self.lock = threading.Lock()

    def send(self, dest: str, **body: Any) -> None:
        message = {"src": self.name, "dest": dest, "body": {**body, "msg_id": next(self.numbers)}}
        print(json.dumps(message), flush=True)

    def gossip(self) -> None:
        while True:
            time.sleep(INTERVAL_SECONDS)
            with self.lock:
                for peer in self.peers if self.largest is not None else []:
                    self.send(peer, type="gossip", value=self.largest)

    def handle(self, src: str, body: dict[str, Any]) -> None:
        kind = body["type"]
        reply: dict[str, Any] = {"type": kind + "_ok"}
        if kind == "init":
            self.name = body["node_id"]
            self.peers = [name for name in body["node_ids"] if name != self.name]
        elif kind in ("write", "gossip"):
            self.largest = max(body["value"], self.largest or 0)
        elif kind == "read":
            reply["value"] = self.largest
        else:
            reply = {"type": "error", "code": 10}
        if kind != "gossip":
            self.send(src, **reply, in_reply_to=body["msg_id"])


def main() -> None:
    node = Node()
    threading.Thread(target=node.gossip, daemon=True).start()
    for line in sys.stdin:
        message = json.loads(line)
        with node.lock:
            node.handle(message["src"], message["body"])


if __name__ == "__main__":
    main()
