"""Reads one key through a mirror with the default bound, and prints how many reads it has answered from memory.

    mirror.py PORT READS
"""
import contextlib
import importlib
import sys
import time

PAUSE_S = 0.05


def main(port: int, reads: int) -> None:
    with contextlib.closing(importlib.import_module("tidemark").Client(f"127.0.0.1:{port}")) as db:
        mirror = db.mirror("flags/", assume_new=True)
        mirror.wait(5)
        for _ in range(reads):
            if mirror.get("flags/x") != 1:
                sys.exit("a read has returned a wrong value")
            time.sleep(PAUSE_S)
        print(mirror.hits)


main(*map(int, sys.argv[1:]))
