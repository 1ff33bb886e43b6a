"""A short tour of the client. Usage: python3 tour.py [HOST:PORT,…]"""

import asyncio
import sys

import tidemark  # type: ignore[import]

endpoints = sys.argv[1] if len(sys.argv) > 1 else None

with tidemark.Client(endpoints) as db, tidemark.session() as session:
    changes = db.changes("tour/")
    entry = db.put("tour/theme", "dark")
    db.compare_and_set("tour/theme", entry, "light", ttl=60)
    print("changes:", next(changes).value, next(changes).value)
    db.expire("tour/theme", 600)
    print("scan:", [(entry.key, entry.value) for entry in db.scan("tour/")])
    print("mirror:", db.mirror("tour/").get("tour/theme"))


async def elsewhere(token: str) -> None:
    """Shows that any process with the session token sees the writes above, at any node."""
    async with tidemark.AsyncClient(endpoints and endpoints.split(",")[::-1]) as db:
        with tidemark.session(token):
            print("elsewhere:", await db.get("tour/theme"))


asyncio.run(elsewhere(session.token))
