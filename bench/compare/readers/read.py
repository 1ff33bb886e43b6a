"""Reads one key again and again, and prints the CPU microseconds of this process for each key that was read.

    read.py tidemark|batch|redis|mget PORT READS
"""
import contextlib
import importlib
import sys
import time

VALUE = "v" * 128
KEYS = [f"users/{number:03}" for number in range(100)]


def main(kind: str, port: str, reads: str) -> None:
    library = importlib.import_module("redis" if kind in ("redis", "mget") else "tidemark")
    with contextlib.ExitStack() as stack:
        if kind in ("redis", "mget"):
            db = library.Redis(host="127.0.0.1", port=int(port), decode_responses=True)
            db.mset(dict.fromkeys(KEYS, VALUE))
        else:
            db = library.Client(f"127.0.0.1:{port}")
            stack.enter_context(library.session())
            db.txn([("w", key, VALUE) for key in KEYS])
        read, asked, expected, keys = (db.get_many, KEYS, dict.fromkeys(KEYS, VALUE), len(KEYS)) \
            if kind == "batch" else (db.get, KEYS[0], VALUE, 1)
        if kind == "mget":
            read, asked, expected, keys = db.mget, KEYS, [VALUE] * len(KEYS), len(KEYS)
        for _ in "warming up", "measuring":
            began = time.process_time()
            for _call in range(int(reads)):
                if read(asked) != expected:
                    sys.exit("a read has returned a wrong value")
        print(1e6 * (time.process_time() - began) / int(reads) / keys)


main(*sys.argv[1:])
