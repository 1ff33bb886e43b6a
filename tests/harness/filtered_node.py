"""A correct node behind a filter that changes its replies: filtered_node.py PROGRAM SPACING CHANGE REQUEST [FLAGS]

PROGRAM is Tidemark's node, or "plain" for the example node. SPACING is "spaced" or "compact". CHANGE is a key of
CHANGES. A bug affects only the replies to c1's request with the msg_id REQUEST, or to all its requests if that is 0.
"""
import io
import json
import os
import sys

PROGRAM, SPACING, CHANGE, REQUEST, *FLAGS = sys.argv[1:]
NODE_PID = os.getpid()
SIGTERM = 15  # importing `signal` would slow every start


def crash(_body):
    os.kill(NODE_PID, SIGTERM)
    os._exit(0)


def next_release(body):
    peers = [{"new_field": 1, **peer} for peer in body["peers"]]
    return {"type": "status_ok", "new_field": 1, **body, "peers": peers, "version": "99.0.0"}


# The type of the reply that changes, and what is sent in its place.
CHANGES = {
    "none": ("", None),
    "next_release": ("status_ok", next_release),
    "no_reply": ("write_ok", lambda body: None),
    "error": ("write_ok", lambda body: {"type": "error", "in_reply_to": body["in_reply_to"], "code": 13}),
    "no_index": ("write_ok", lambda body: {name: body[name] for name in body if name != "commit_index"}),
    "other_value": ("ryw_read_ok", lambda body: {**body, "value": "wrong"}),
    "crash": ("write_ok", crash),
}


class Filter(io.TextIOBase):
    def write(self, line):
        if not line.strip():
            return len(line)
        if '"dest": "c' in line[:40]:
            message = json.loads(line)
            kind, change = CHANGES[CHANGE]
            body = message["body"]
            if change and body["type"] == kind and message["dest"] == "c1" and int(REQUEST) in (0, body["in_reply_to"]):
                message["body"] = change(body)
                if message["body"] is None:
                    return len(line)
            line = json.dumps(message, separators=(",", ":") if SPACING == "compact" else None)
        return os.write(1, line.rstrip("\n").encode() + b"\n")


if PROGRAM == "plain":
    sys.path.insert(0, os.environ["EXAMPLE_NODES"])
    import virtual_clock

    class Plain(virtual_clock.VirtualClock):
        def advance(self, request):
            if self.now_ms > 3000:
                virtual_clock.TICK_MS = 1000  # so that a minute without a reply is quick to simulate
            super().advance(request)

    sys.stdout = Filter()
    (Plain if "--clock=virtual" in FLAGS else virtual_clock.Node)().run()
else:
    # The node keeps this process's id, so that the harness's signals reach the node.
    from_node, to_filter = os.pipe()
    if os.fork():
        os.dup2(to_filter, 1)
        os.execv(PROGRAM, [PROGRAM, *FLAGS])
    os.close(to_filter)
    output = Filter()
    with open(from_node, encoding="utf-8") as pipe:
        for printed in pipe:
            output.write(printed)
