"""Reads one key again and again, and prints the CPU microseconds of this process for each key that was read.

    read.py tidemark|batch|redis|mget PORT READS [TOKEN]...

In Tidemark, the keys exist already, and each token is that of one user's last write.
"""
import importlib
import itertools
import sys
import time
from typing import Any

VALUE = "v" * 128
KEYS = [f"users/{number:03}" for number in range(100)]


def main(kind: str, port: str, reads: str, *tokens: str) -> None:
    is_redis, is_batch = kind in ("redis", "mget"), kind in ("batch", "mget")
    library = importlib.import_module("redis" if is_redis else "tidemark")
    asked: Any = KEYS if is_batch else KEYS[0]
    expected: Any = {"batch": dict.fromkeys(KEYS, VALUE), "mget": [VALUE] * len(KEYS)}.get(kind, VALUE)
    if is_redis:
        db = library.Redis(host="127.0.0.1", port=int(port), decode_responses=True)
        db.mset(dict.fromkeys(KEYS, VALUE))
        read = db.mget if is_batch else db.get
    else:
        db, cookies = library.Client(f"127.0.0.1:{port}"), itertools.cycle(tokens)
        method = db.get_many if is_batch else db.get

        def read(keys: Any) -> Any:
            """As in a page view, each read begins with the token in its user's cookie."""
            return method(keys, session=library.Session(next(cookies)))

    for _ in "warming up", "measuring":
        began = time.process_time()
        for _call in range(int(reads)):
            if read(asked) != expected:
                sys.exit("a read has returned a wrong value")
    print(1e6 * (time.process_time() - began) / int(reads) / (len(KEYS) if is_batch else 1))


main(*sys.argv[1:])
