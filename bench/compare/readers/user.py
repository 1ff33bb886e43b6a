"""Users who read their own writes until the input ends: user.py PREFIX USERS VALUE_BYTES.

Prints for each read when it began, its milliseconds, and the node that served it, or "failed" or "missed".
"""
import contextlib
import importlib
import itertools
import json
import os
import sys
import threading
import time

PAUSE_S, READS_PER_WRITE = 0.05, 10
tidemark = importlib.import_module("tidemark")
db, has_ended = tidemark.Client(), threading.Event()


def use(key: str, padding: str) -> None:
    session, written = tidemark.Session("new"), 0
    for count in itertools.count(1):
        with contextlib.suppress(tidemark.Unavailable, tidemark.MayHaveHappened):
            db.put(key, [count, padding], session=session)
            written = count
        for _ in range(READS_PER_WRITE if written else 0):
            began, start = time.time(), time.monotonic()
            try:
                entry = db.read(key, session=session)
                outcome = entry.served_by if entry and entry.value[0] >= written else "missed"
            except tidemark.Unavailable:
                outcome = "failed"
            os.write(1, json.dumps([began, 1000 * (time.monotonic() - start), outcome]).encode() + b"\n")
            if has_ended.wait(PAUSE_S):
                return


def fail(error: threading.ExceptHookArgs) -> None:
    print(repr(error.exc_value), file=sys.stderr, flush=True)
    os._exit(1)


threading.excepthook = fail
for number in range(int(sys.argv[2])):
    threading.Thread(target=use, args=(f"{sys.argv[1]}{number}", "x" * int(sys.argv[3]))).start()
sys.stdin.read()
has_ended.set()
