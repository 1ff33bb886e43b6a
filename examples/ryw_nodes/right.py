#!/usr/bin/env python3
"""A small node whose clients read their own writes: `harness run --bin right.py` passes it.

The first node leads for ever, and nothing is kept on disk. A write is committed when a majority has it.
"""
import json
import os
import select
import sys
import time
from typing import Any

Body = dict[str, Any]
HEARTBEAT = 0.05  # seconds


class Node:
    wait = 0.1  # seconds for which a follower waits for an index

    def __init__(self) -> None:
        self.name = ""
        self.names: list[str] = []
        self.log: list[tuple[Any, Any]] = []  # entry i has the index i + 1
        self.applied = 0  # whatever is committed is applied at once
        self.values: dict[str, Any] = {}
        self.reads: list[tuple[float, Body]] = []  # that wait, and since when
        self.writes: dict[int, Body] = {}  # at the leader: that wait for their commit, by index
        self.stored: dict[str, int] = {}  # at the leader: how many entries each follower has

    @property
    def leader(self) -> str:
        return self.names[0]

    def send(self, dest: str, body: Body) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def reply(self, request: Body, **body: Any) -> None:
        """Answers through the node that the client has asked."""
        body["in_reply_to"] = request["msg_id"]
        if request["asked"] == self.name:
            self.send(request["client"], body)
        else:
            self.send(request["asked"], {"type": "relay", "client": request["client"], "reply": body})

    def handle(self, src: str, body: Body) -> None:
        if body["type"] == "init":
            self.name, self.names = body["node_id"], body["node_ids"]
            self.stored = dict.fromkeys(self.names[1:], 0)
        if src not in self.names:
            body.update(client=src, asked=self.name)
        match body["type"]:
            case "init":
                self.reply(body, type="init_ok")
            case "write" if self.name == self.leader:
                self.write(body)
            case "write":
                self.send(self.leader, body)
            case "ryw_read":
                self.reads.append((time.monotonic(), body))
            case "relay":
                self.send(body["client"], body["reply"])
            case "append":
                if body["after"] <= len(self.log):
                    self.log += body["entries"][len(self.log) - body["after"]:]
                self.apply(min(body["commit"], len(self.log)))
                self.send(src, {"type": "append_ok", "stored": len(self.log)})
            case "append_ok":
                self.stored[src] = max(self.stored[src], body["stored"])
                self.commit()
            case _:
                self.reply(body, type="error", code=10, text=f"there is no request {body['type']}")

    def write(self, request: Body) -> None:
        self.log.append((request["key"], request["value"]))
        self.writes[len(self.log)] = request
        self.replicate()
        self.commit()

    def replicate(self) -> None:
        for follower, stored in self.stored.items():
            entries = self.log[stored:]
            self.send(follower, {"type": "append", "after": stored, "entries": entries, "commit": self.applied})

    def commit(self) -> None:
        self.apply(sorted([len(self.log), *self.stored.values()], reverse=True)[len(self.names) // 2])
        for index in [index for index in self.writes if index <= self.applied]:
            self.reply(self.writes.pop(index), type="write_ok", commit_index=index)

    def apply(self, index: int) -> None:
        for key, value in self.log[self.applied:index]:
            self.values[json.dumps(key)] = value
        self.applied = max(self.applied, index)

    def may_serve(self, read: Body) -> bool:
        # The leader has applied every index that it has given to a client.
        return self.name == self.leader or self.applied >= int(read["last_write_index"])

    def serve(self, read: Body, waited: float) -> None:
        how: Body = {"follower_applied_index": self.applied, "waited_ms": round(waited * 1000)}
        if self.name == self.leader:
            how = {} if read["asked"] == self.name else {"reason": "follower_behind_redirected_to_leader"}
        self.reply(read, type="ryw_read_ok", value=self.values.get(json.dumps(read["key"])), served_by=self.name, **how)

    def stop_waiting(self, read: Body, _waited: float) -> None:
        self.send(self.leader, read)

    def look_at_reads(self) -> None:
        reads, self.reads = self.reads, []
        for since, read in reads:
            waited = time.monotonic() - since
            if self.may_serve(read):
                self.serve(read, waited)
            elif waited >= self.wait:
                self.stop_waiting(read, waited)
            else:
                self.reads.append((since, read))

    def run(self) -> None:
        unfinished, next_heartbeat = b"", 0.0
        while True:
            if select.select([sys.stdin], [], [], HEARTBEAT / 2)[0]:
                data = os.read(sys.stdin.fileno(), 1 << 16)
                if not data:
                    return
                *lines, unfinished = (unfinished + data).split(b"\n")
                for message in map(json.loads, lines):
                    self.handle(message["src"], message["body"])
            # No heartbeat before the first write: Maelstrom may not have launched the other nodes yet.
            if self.log and self.name == self.leader and time.monotonic() >= next_heartbeat:
                next_heartbeat = time.monotonic() + HEARTBEAT
                self.replicate()
            self.look_at_reads()


if __name__ == "__main__":
    Node().run()
