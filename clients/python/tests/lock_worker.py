"""python3 lock_worker.py threads|asyncio: takes the lock once for each line of input, and holds it until the next."""

import contextlib
import json
import sys
import time

import tidemark
from support import BlockingAdapter


def print_event(*event):
    print(json.dumps(event), flush=True)


def use_lock(held):
    now = time.monotonic()
    if not held.lost:
        print_event("used", now, held.fencing_token)


db = tidemark.Client(timeout=5) if sys.argv[1] == "threads" else BlockingAdapter(tidemark.AsyncClient(timeout=5))
while sys.stdin.readline():
    held, was_lost = None, False
    while not held:
        try:
            with contextlib.suppress(tidemark.Unavailable, tidemark.MayHaveHappened), db.lock("lock", ttl=2) as held:
                use_lock(held)
                print_event("holding")
                sys.stdin.readline()
                use_lock(held)
        except tidemark.LockLost:
            was_lost = True
    print_event("done", was_lost)
