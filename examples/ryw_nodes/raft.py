#!/usr/bin/env python3
"""A small Raft with follower reads: `harness run --bin raft.py` passes it.

It serves write, ryw_read, read and cas, and keeps nothing on disk. Its optional argument is the shortest election
timeout, in seconds. The section numbers are those of the Raft paper.
"""
import json
import os
import random
import select
import sys
import time
from typing import Any

Body = dict[str, Any]
TIMEOUT = float(sys.argv[1]) if len(sys.argv) > 1 else 0.3
HEARTBEAT = TIMEOUT / 5
READ_WAIT = 0.1  # seconds for which a follower waits for an index
BATCH = 16  # entries in one message


class Raft:
    def __init__(self) -> None:
        self.name = ""
        self.peers: list[str] = []
        self.term = 0
        self.voted_for: str | None = None
        self.role = "follower"
        self.leader: str | None = None
        self.deadline = float("inf")  # of the next election, or of the leader's next heartbeat
        self.votes: set[str] = set()
        self.log: list[Body] = [{"term": 0}]  # so that an entry's index is its position
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}
        self.applied = 0  # whatever is committed is applied at once
        self.values: dict[str, Any] = {}
        self.pending: dict[int, Body] = {}  # the requests that this node has appended, by index
        self.reads: list[tuple[float, Body]] = []  # the ryw_reads that wait, and since when

    def send(self, dest: str, **body: Any) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def reply(self, request: Body, **body: Any) -> None:
        self.send(request["client"], in_reply_to=request["msg_id"], **body)

    def is_majority(self, count: int) -> bool:
        return 2 * count > len(self.peers) + 1

    def handle(self, src: str, body: Body) -> None:
        if body.get("term", 0) > self.term:
            self.step_down(body["term"])
        request = {"client": src, "asked": self.name, **body}
        match body["type"]:
            case "init":
                self.name = body["node_id"]
                self.peers = [name for name in body["node_ids"] if name != self.name]
                self.reset_timer()
                self.reply(request, type="init_ok")
            case "write" | "read" | "cas":
                self.propose(request)
            case "ryw_read":
                self.reads.append((time.monotonic(), request))
            case "request_vote" | "vote" | "append" | "appended":
                getattr(self, "on_" + body["type"])(src, body)
            case _:
                self.reply(request, type="error", code=10, text=f"there is no request {body['type']}")

    # Elections (5.2 and 5.4.1)

    def reset_timer(self) -> None:
        self.deadline = time.monotonic() + random.uniform(TIMEOUT, 2 * TIMEOUT)

    def step_down(self, term: int) -> None:
        if self.role == "leader":
            self.reset_timer()
        self.term, self.voted_for, self.role, self.leader = term, None, "follower", None

    def last_entry(self) -> list[int]:
        return [self.log[-1]["term"], len(self.log) - 1]

    def campaign(self) -> None:
        self.term, self.voted_for, self.role, self.leader = self.term + 1, self.name, "candidate", None
        self.votes = set()
        self.reset_timer()
        for peer in self.peers:
            self.send(peer, type="request_vote", term=self.term, last=self.last_entry())
        self.on_vote(self.name, {"term": self.term, "granted": True})

    def on_request_vote(self, src: str, body: Body) -> None:
        granted = body["term"] == self.term and self.voted_for in (None, src) and body["last"] >= self.last_entry()
        if granted:
            self.voted_for = src
            self.reset_timer()
        self.send(src, type="vote", term=self.term, granted=granted)

    def on_vote(self, src: str, body: Body) -> None:
        if self.role == "candidate" and body["term"] == self.term and body["granted"]:
            self.votes.add(src)
            if self.is_majority(len(self.votes)):
                self.role, self.leader = "leader", self.name
                self.next_index = dict.fromkeys(self.peers, len(self.log))
                self.match_index = dict.fromkeys(self.peers, 0)
                self.broadcast()

    # Replication (5.3 and 5.4.2)

    def broadcast(self) -> None:
        self.deadline = time.monotonic() + HEARTBEAT
        for peer in self.peers:
            self.replicate(peer)

    def replicate(self, peer: str) -> None:
        first = self.next_index[peer]
        self.send(peer, type="append", term=self.term, prev_index=first - 1, prev_term=self.log[first - 1]["term"],
                  entries=self.log[first:first + BATCH], commit=self.applied)

    def on_append(self, src: str, body: Body) -> None:
        prev, entries = body["prev_index"], body["entries"]
        current = body["term"] == self.term
        if current:
            self.role, self.leader = "follower", src
            self.reset_timer()
        if not current or prev >= len(self.log) or self.log[prev]["term"] != body["prev_term"]:
            self.send(src, type="appended", term=self.term, success=False, index=max(0, min(prev, len(self.log)) - 1))
            return
        for index, entry in enumerate(entries, prev + 1):
            if index == len(self.log) or self.log[index]["term"] != entry["term"]:
                self.log[index:] = [entry]
        self.apply(min(body["commit"], prev + len(entries)))
        self.send(src, type="appended", term=self.term, success=True, index=prev + len(entries))

    def on_appended(self, src: str, body: Body) -> None:
        if self.role != "leader" or body["term"] != self.term:
            return
        before = self.next_index[src]
        if body["success"]:
            self.match_index[src] = max(self.match_index[src], body["index"])
            self.commit()
        self.next_index[src] = max(self.match_index[src], min(body["index"], before - 1)) + 1
        if before != self.next_index[src] < len(self.log):
            self.replicate(src)

    def commit(self) -> None:
        for index in range(self.applied + 1, len(self.log)):
            copies = 1 + sum(match >= index for match in self.match_index.values())
            if self.is_majority(copies) and self.log[index]["term"] == self.term:
                self.apply(index)

    # Clients

    def propose(self, request: Body) -> None:
        """A read goes through the log too, because this node may have been replaced without knowing it."""
        if self.role != "leader":
            self.forward(request)
            return
        self.pending[len(self.log)] = request
        self.log.append({"term": self.term, "request": request})
        self.broadcast()
        self.commit()

    def forward(self, request: Body) -> None:
        if self.leader in self.peers and request["asked"] == self.name:
            self.send(str(self.leader), **request)
        else:
            self.reply(request, type="error", code=11, text="no leader can serve this now")

    def apply(self, index: int) -> None:
        for entry in self.log[self.applied + 1:index + 1]:
            self.applied += 1
            result = self.execute(entry["request"])
            request = self.pending.pop(self.applied, {})
            if request == entry["request"]:  # another leader may have put another entry there
                self.reply(request, **result)

    def execute(self, request: Body) -> Body:
        key = json.dumps(request["key"])
        if request["type"] == "write":
            self.values[key] = request["value"]
            return {"type": "write_ok", "commit_index": self.applied}
        if key not in self.values:
            return {"type": "error", "code": 20, "text": "there is no such key"}
        if request["type"] == "read":
            return {"type": "read_ok", "value": self.values[key]}
        if self.values[key] != request["from"]:
            return {"type": "error", "code": 22, "text": "the key has another value"}
        self.values[key] = request["to"]
        return {"type": "cas_ok"}

    def serve_reads(self) -> None:
        """The leader checks the index too: it may have been replaced, or be too new to know what is committed."""
        reads, self.reads = self.reads, []
        for since, read in reads:
            waited = time.monotonic() - since
            if self.applied >= read.get("last_write_index", 0):
                how: Body = {"follower_applied_index": self.applied, "waited_ms": int(waited * 1000)}
                if self.role == "leader":
                    how = {} if read["asked"] == self.name else {"reason": "follower_behind_redirected_to_leader"}
                value = self.values.get(json.dumps(read["key"]))
                self.reply(read, type="ryw_read_ok", value=value, served_by=self.name, **how)
            elif waited < READ_WAIT:
                self.reads.append((since, read))
            else:
                self.forward(read)

    def run(self) -> None:
        unfinished = b""
        while True:
            if select.select([sys.stdin], [], [], max(0.0, min(READ_WAIT, self.deadline - time.monotonic())))[0]:
                data = os.read(sys.stdin.fileno(), 1 << 16)
                if not data:
                    return
                *lines, unfinished = (unfinished + data).split(b"\n")
                for message in map(json.loads, lines):
                    self.handle(message["src"], message["body"])
            if time.monotonic() >= self.deadline:
                (self.broadcast if self.role == "leader" else self.campaign)()
            self.serve_reads()


if __name__ == "__main__":
    Raft().run()
