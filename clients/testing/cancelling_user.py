"""Gives each call a second, for cancelled_calls_test.py: cancelling_user.py ENDPOINTS STREAK MAX_READS"""

import asyncio
import contextlib
import json
import sys

import tidemark

ENDPOINTS, REQUIRED_STREAK, MAX_READS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
OTHER_CALLS = {
    "nothing": lambda _: asyncio.sleep(100),
    "linearizable reads": lambda db: db.get("k", session=tidemark.Session()),
    "writes": lambda db: db.put("w", 1, session=tidemark.Session()),
}


async def succeeds(call):
    with contextlib.suppress(TimeoutError, tidemark.Error):
        await asyncio.wait_for(call, 1)
        return True
    return False


async def read_until_streak(db, other_call):
    async def read():
        served.append(await succeeds(db.get("k", session=tidemark.Session("new"), stale_if_error="any")))

    async def repeat_other_call():
        while True:
            await asyncio.gather(succeeds(other_call(db)), asyncio.sleep(0.2))

    served, tasks = [], [asyncio.create_task(repeat_other_call())]
    while len(served) < MAX_READS and served[-REQUIRED_STREAK:] != [True] * REQUIRED_STREAK:
        tasks.append(asyncio.create_task(read()))
        await asyncio.sleep(0.2)
    for task in tasks:
        task.cancel()
    return "".join("x."[is_served] for is_served in served)


async def main():
    clients = {(route, name): tidemark.AsyncClient(ENDPOINTS, route=route)
               for route in ("ordered", "nearest") for name in OTHER_CALLS}
    for db in clients.values():
        await db.put("k", 1)
    print("ready", flush=True)
    input()
    results = await asyncio.gather(*(read_until_streak(db, OTHER_CALLS[name]) for (_, name), db in clients.items()))
    print(json.dumps(dict(zip(map(", ".join, clients), results))))


asyncio.run(main())
