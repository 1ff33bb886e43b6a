"""Uses a lock as `tidemark lock` does: lock_user.py threads|asyncio ENDPOINTS NAME OPTIONS. See locks_test.py."""

import asyncio
import concurrent.futures
import json
import os
import sys
import threading

import tidemark
from rig import child_clock

child_clock.follow()
kind, endpoints, name, options = *sys.argv[1:4], json.loads(sys.argv[4])
lock_options = {"ttl": options["ttl"], "timeout": options["wait"]}


def hold_in_thread(db):
    with concurrent.futures.ThreadPoolExecutor() as pool, db.lock(name, **lock_options) as held:
        os.write(1, b"%d\n" % held.fencing_token)
        loss = pool.submit(held.wait_lost)
        concurrent.futures.wait([loss, end_of_input], return_when="FIRST_COMPLETED")
    return loss.result() or held.lost


async def hold_in_task(db):
    async with db.lock(name, **lock_options) as held:
        os.write(1, b"%d\n" % held.fencing_token)
        loss = asyncio.create_task(held.wait_lost())
        await asyncio.wait([loss, asyncio.wrap_future(end_of_input)], return_when="FIRST_COMPLETED")
    return await loss or held.lost


async def hold_in_tasks(db):
    return await asyncio.gather(*(hold_in_task(db) for _ in range(options["users"])))


def hold_in_threads(db):
    with concurrent.futures.ThreadPoolExecutor(options["users"]) as pool:
        others = pool.map(hold_in_thread, [db] * (options["users"] - 1))
        return [hold_in_thread(db), *others]


end_of_input = concurrent.futures.Future()
threading.Thread(target=lambda: end_of_input.set_result(os.read(0, 1)), daemon=True).start()
try:
    if kind == "threads":
        losses = hold_in_threads(tidemark.Client(endpoints, timeout=options["timeout"]))
    else:
        losses = asyncio.run(hold_in_tasks(tidemark.AsyncClient(endpoints, timeout=options["timeout"])))
    sys.exit(4 if any(losses) else 0)
except tidemark.LockTimeout:
    sys.exit(1)
except (tidemark.Unavailable, tidemark.MayHaveHappened):
    sys.exit(3)
except tidemark.LockLost:
    sys.exit(4)
except KeyboardInterrupt:
    sys.exit(130)
