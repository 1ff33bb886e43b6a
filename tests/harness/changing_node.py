"""A node for either clock, which treats one request in a changed way: changing_node.py CHANGE MSG_ID [FLAGS]

A `put` is copied to the running peer n2, and answered after its `ms`. With `gossip`, the faked peer n3 hears of it
first. The file `runs` counts the starts of n1, so that a change can affect every other run.
"""
import json
import os
import select
import sys
import time

CHANGE, TARGET, *FLAGS = sys.argv[1:]
IS_VIRTUAL = "--clock=virtual" in FLAGS


class Node:
    def __init__(self):
        self.name, self.run, self.virtual_ms = "", 0, 0
        self.timers = []  # the time and the message
        self.until_request, self.until_copied = [], {}

    def now(self):
        return self.virtual_ms if IS_VIRTUAL else time.monotonic() * 1000

    def send(self, dest, body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def put(self, client, request):
        number = request["msg_id"]
        change = CHANGE if number == int(TARGET) else "none"
        reply = {"type": "put_ok", "in_reply_to": number, "item": number, "size": 1}
        gossip = {"type": "gossip", "item": number, "size": 1}
        subject = gossip if change.endswith("gossip") else reply
        messages = [("n3", gossip)] * ("gossip" in request) + [(client, reply)]
        delay = request.get("ms", 0)
        overdue, self.until_request = self.until_request, []
        if change in ("smaller_reply", "smaller_gossip"):
            del subject["size"]
        elif change in ("other_reply", "other_gossip"):
            subject["size"] = 2
        elif change in ("varying_reply", "varying_gossip"):
            subject["size"] = 2 + self.run
        elif change == "unsteady_field" and self.run % 2 == 0:
            reply["extra"] = True
        elif change == "no_gossip":
            del messages[0]
        elif change == "new_message":
            self.send("n3", {"type": "hello"})
            delay += 0 if IS_VIRTUAL else 20
        elif change == "slower":
            delay += 20
        elif change == "late_gossip":
            self.until_request.append(messages.pop(0))
        elif change == "late_reply" or (change == "unsteady_order" and self.run % 2 == 0):
            self.until_request.append(messages.pop())
        elif change == "waits_for_peer":
            self.until_copied[number] = messages.pop()
        self.send("n2", {"type": "copy", "item": number})
        self.timers += [(self.now() + delay, message) for message in messages + overdue]

    def handle(self, src, body):
        if body["type"] == "init":
            if self.name == "n1":
                with open("runs", "a") as runs:
                    self.run = runs.tell()
                    runs.write(".")
            self.send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
        elif body["type"] == "put":
            self.put(src, body)
        elif body["type"] == "copy":
            self.send(src, {"type": "copied", "item": body["item"]})
        elif body["type"] == "copied" and body["item"] in self.until_copied:
            self.send(*self.until_copied[body["item"]])
        elif body["type"] == "advance":
            self.virtual_ms += body["ms"]
            self.send_due()
            self.send(src, {"type": "advance_ok", "in_reply_to": body["msg_id"], "now_ms": self.now(),
                            **({"next_ms": self.timers[0][0]} if self.timers else {})})

    def send_due(self):
        while self.timers and self.timers[0][0] <= self.now():
            self.send(*self.timers.pop(0)[1])

    def serve(self):
        unread = b""
        while True:
            self.send_due()
            wait = max(0, self.timers[0][0] - self.now()) / 1000 if self.timers and not IS_VIRTUAL else None
            if select.select([0], [], [], wait)[0]:
                *lines, unread = (unread + (os.read(0, 65536) or sys.exit())).split(b"\n")
                for message in map(json.loads, lines):
                    self.name = message["dest"]
                    self.handle(message["src"], message["body"])


Node().serve()
