#!/usr/bin/env python3
"""The node of right.py with the virtual clock: its time passes only when the harness or the prompt says so."""
import json
import sys
import time

from right import HEARTBEAT, Body, Node

TICK_MS = round(HEARTBEAT * 1000)


class VirtualClock(Node):
    now_ms = 0
    next_ms = TICK_MS  # of the only timer, which sends heartbeats and ends the waits of reads

    def advance(self, request: Body) -> None:
        end_ms = self.now_ms + request["ms"]
        while self.next_ms <= end_ms:
            self.now_ms, self.next_ms = self.next_ms, self.next_ms + TICK_MS
            if self.log and self.name == self.leader:
                self.replicate()
            self.look_at_reads()
        self.now_ms = end_ms
        self.send("harness", {"type": "advance_ok", "in_reply_to": request["msg_id"], "now_ms": self.now_ms,
                              "next_ms": self.next_ms})

    def run(self) -> None:
        time.monotonic = lambda: self.now_ms / 1000  # the clock that right.py reads
        for message in map(json.loads, sys.stdin):
            self.name = message["dest"]  # time may pass before init
            if message["body"]["type"] == "advance":
                self.advance(message["body"])
            else:
                self.handle(message["src"], message["body"])
                self.look_at_reads()


if __name__ == "__main__":
    (VirtualClock if "--clock=virtual" in sys.argv else Node)().run()
