"""Runs the commands of parity_test.py with the Python package: parity_user.py ENDPOINTS TIMEOUT_MS"""

import asyncio
import contextlib
import sys

import tidemark

HURRIED_TIMEOUT_SECONDS = 0.1


async def describe_outcome(call):
    try:
        await call
    except (tidemark.Error, TimeoutError) as error:
        return f"error: {error}"
    return "ok"


async def main():
    db = tidemark.AsyncClient(sys.argv[1], timeout=int(sys.argv[2]) / 1000)
    held_locks, watch = contextlib.AsyncExitStack(), None
    calls = {
        "get": db.get, "put": lambda key: db.put(key, 1), "delete_prefix": db.delete_prefix,
        "hurried_get": lambda key: asyncio.wait_for(db.get(key), HURRIED_TIMEOUT_SECONDS),
        "hurried_gets": lambda key: asyncio.wait_for(asyncio.gather(db.get(key), db.get(key)), HURRIED_TIMEOUT_SECONDS),
        "hurried_put": lambda key: asyncio.wait_for(db.put(key, 1), HURRIED_TIMEOUT_SECONDS),
        "update": lambda key: db.update(key, lambda _: 2),
        "lock": lambda key: held_locks.enter_async_context(db.lock(key, ttl=3600))}
    for verb, key in map(str.split, sys.stdin):
        if verb == "hurried_watch":
            watch = watch or await db.changes(key)
            await describe_outcome(asyncio.wait_for(anext(watch), HURRIED_TIMEOUT_SECONDS))
            result = watch.since
        elif verb == "puts":
            result = "\t".join(set(await asyncio.gather(*(describe_outcome(db.put(key, 1)) for _ in range(200)))))
        elif verb == "scan":
            result = len([entry async for entry in db.scan(key, page_size=3)])
        elif verb == "release":
            result = "lost" if "may have been lost" in (text := await describe_outcome(held_locks.aclose())) else text
        else:
            result = await describe_outcome(calls[verb](key))
        print(result, flush=True)


asyncio.run(main())
