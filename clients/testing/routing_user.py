"""Runs `get KEY` and `write KEY VALUE` as `tidemark --json` does: routing_user.py threads|asyncio TIMEOUT_MS."""

import asyncio
import json
import sys

import tidemark

is_async = sys.argv[1] == "asyncio"
db = (tidemark.AsyncClient if is_async else tidemark.Client)(timeout=int(sys.argv[2]) / 1000)
session = tidemark.Session("new")
with asyncio.Runner() as runner:
    for line in sys.stdin:
        verb, *words = line.split()
        try:
            call = (db.get if verb == "get" else db.put)(*words, session=session)
            if is_async:
                runner.run(call)
            print(json.dumps({"type": "ok"}), flush=True)
        except tidemark.Error as error:
            print(json.dumps({"type": "error", "text": repr(error)}), flush=True)
