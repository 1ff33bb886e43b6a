"""Watches as `tidemark watch` does: watch_user.py threads|asyncio PREFIX SINCE TIMEOUT_MS ENDPOINT..."""

import asyncio
import sys

import tidemark
from rig import child_clock

child_clock.follow()
kind, prefix, since, timeout_ms, *endpoints = sys.argv[1:]
timeout = int(timeout_ms) / 1000


async def watch_in_task():
    async for change in tidemark.AsyncClient(endpoints, timeout=timeout).changes(prefix, since=since or None):
        print(change.key, flush=True)


try:
    if kind == "asyncio":
        asyncio.run(watch_in_task())
    else:
        for change in tidemark.Client(endpoints, timeout=timeout).changes(prefix, since=since or None):
            print(change.key, flush=True)
except tidemark.Unavailable:
    sys.exit(3)
except tidemark.Error as error:
    sys.exit(error.reason)
