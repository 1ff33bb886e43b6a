#!/usr/bin/env python3
"""Plays `node serve` for the benchmark's sessions. The nodes share their keys as files, and $LIE says what they read.

none: the last value. stale: an older version. changed: the last with one other letter. missing: no key.
"""
import argparse
import contextlib
import json
import os
import pathlib
import socketserver

parser = argparse.ArgumentParser()
parser.add_argument("--version", action="version", version="0.0")
for flag in "--id", "--data-dir", "--client-listen":
    parser.add_argument(flag)
OPTIONS, _ = parser.parse_known_args()
LIE = os.environ["LIE"]


def answer(request):
    if request["type"] == "status":
        return {"role": "leader" if OPTIONS.id == "n0" else "follower", "term": 1, "applied_index": 1}
    file = pathlib.Path(OPTIONS.data_dir, request["key"])
    if request["type"] == "write":
        file.write_text(request["value"])
        with contextlib.suppress(FileExistsError):
            file.with_name("first").symlink_to(request["value"][8:])
        return {"commit_index": 1, "session": {"index": 1}}
    if LIE == "missing":
        return {"type": "error", "code": 20}
    last = file.read_text()
    # A value is 8 digits of its key, and then a version. That of the first write is right for any key, but old.
    old = last[:8] + os.readlink(file.with_name("first"))
    return {"value": {"none": last, "stale": old, "changed": last[:-1] + "!"}[LIE], "session": {"index": 1}}


class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            request = json.loads(line)["body"]
            body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]} | answer(request)
            self.wfile.write(json.dumps({"body": body}).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 256


Server(("127.0.0.1", int(OPTIONS.client_listen.split(":")[1])), Connection).serve_forever()
