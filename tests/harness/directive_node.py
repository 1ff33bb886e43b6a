"""A node with both clocks, for directives_test.py. Its arguments name its traits, most of which are bugs.

`relay` is answered once a peer has answered. `write` and `read` use the data of one node.
"""
import json
import os
import sys

TRAITS = sys.argv[1:]


def option(name):
    return TRAITS[TRAITS.index(name) + 1] if name in TRAITS else None


class Node:
    name = ""
    now_ms = count = 0
    reminder = None

    def __init__(self):
        self.values = {}  # all that has been written to each key

    def send(self, dest, **body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def file(self):
        """Returns the path of the node's data, or None if the node keeps its data in memory."""
        path = option("file") or (option("--data-dir") and "{data}/{name}/values")
        return path and path.format(name=self.name, data=option("--data-dir"))

    def advance(self, body, reply):
        self.now_ms += 0 if "stopped_clock" in TRAITS else body["ms"]
        if self.reminder and self.now_ms >= self.reminder[0]:
            self.reminder = self.reminder[1]()
        reply(now_ms=self.now_ms, next_ms=self.reminder[0] if self.reminder else json.loads(option("no_timer") or "null"))

    def write(self, body, reply):
        if "keeps_one_key" in TRAITS:
            self.values.clear()
        self.values.setdefault(body["key"], []).append(body["value"])
        self.count += 1
        if self.file():
            os.makedirs(os.path.dirname(self.file()) or ".", exist_ok=True)
            with open(self.file(), "w") as file:
                json.dump(self.values, file)
        reply(commit_index=self.count)

    def read(self, body, reply):
        values = self.values.get(body["key"], [None])
        reply(value=values[0 if "stale" in TRAITS else -1])
        if "twice" in TRAITS:
            reply(value=values[-1])
        if "again_stale" in TRAITS:
            reply(value=values[0])

    def handle(self, src, body):
        def reply(**fields):
            self.send(src, **{"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id"), **fields})

        match body["type"]:
            case "init":
                if self.file() and os.path.exists(self.file()) and "forgets" not in TRAITS:
                    with open(self.file()) as file:
                        self.values = json.load(file)
                    if "replays_log" in TRAITS:
                        self.send("c1", type="error", in_reply_to=1, code=11)
                reply(**({"type": "error"} if "refuses_init" in TRAITS else {}))
            case "advance":
                self.advance(body, reply)
            case "remind":
                self.reminder = body["at_ms"], reply
            case "echo":
                if "campaigns" in TRAITS:
                    self.send(body.get("peer", "n2"), type="request_vote")
                reply(echo="wrong" if "garbles" in TRAITS else body["echo"])
            case "count":
                self.count += 1
                if self.count == 1 or "stalls" not in TRAITS:
                    reply(count=self.count)
            case "relay" if "alone" in TRAITS:
                reply()
            case "relay":
                self.send("n2", type="ping", entries=[body["msg_id"]])
            case "ping":
                self.send(src, type="pong", id=body["entries"][0])
            case "pong":
                self.send("c1", type="error" if "gives_up" in TRAITS else "relay_ok", in_reply_to=body["id"])
            case "write" if "refuses_writes" in TRAITS:
                reply(type="error", code=11)
            case "write":
                self.write(body, reply)
            case "read" | "ryw_read":
                self.read(body, reply)

    def run(self):
        for line in sys.stdin.buffer:
            try:
                message = json.loads(line)
            except ValueError:
                if "crashes" in TRAITS:
                    break
                continue
            self.name, body = message["dest"], message["body"]
            is_request = type(body.get("msg_id")) is int and "in_reply_to" not in body
            if is_request or message["src"] != "c1" or "answers_all" in TRAITS:
                self.handle(message["src"], body)
        sys.exit(3 if "crashes" in TRAITS else 0)


Node().run()
