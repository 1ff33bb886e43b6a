"""Tries once to take a lock, and prints as JSON what its key holds meanwhile: python_lock.py ENDPOINT NAME"""

import json
import sys

import tidemark

endpoint, name = sys.argv[1:]
with tidemark.Client([endpoint]) as db:
    try:
        with db.lock(name, ttl=3600, timeout=0):
            print(json.dumps({"holder": db.get(name)}))
    except tidemark.LockTimeout:
        print("{}")
