"""python3 lock_worker.py threads|asyncio: takes the lock once for each line of input, and holds it until the next."""

import contextlib
import json
import sys
import time

import tidemark
from support import Blocking


def say(*event):
    print(json.dumps(event), flush=True)


def use(held):
    now = time.monotonic()
    if not held.lost:
        say("used", now, held.fencing_token)


db = tidemark.Client(timeout=5) if sys.argv[1] == "threads" else Blocking(tidemark.AsyncClient(timeout=5))
while sys.stdin.readline():
    held, was_lost = None, False
    while not held:
        try:
            with contextlib.suppress(tidemark.Unavailable, tidemark.MayHaveHappened), db.lock("lock", ttl=2) as held:
                use(held)
                say("holding")
                sys.stdin.readline()
                use(held)
        except tidemark.LockLost:
            was_lost = True
    say("done", was_lost)
