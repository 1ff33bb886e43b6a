"""Measures the client's CPU time for reads in a session. Figures are medians of alternating rounds.

It also measures redis-py, if that package and redis-server are installed.

    clients/testing/run clients/python/bench/cpu.py [--rounds 9] [--reads 2000]
"""

import argparse
import asyncio
import importlib.util
import inspect
import shutil
import statistics
import time
from collections.abc import Callable
from typing import Any

import loopback
import tidemark  # type: ignore[import]

VALUE = "x" * 100
KEYS = [f"users/{i:03}" for i in range(100)]
Reader = tuple[Callable[[], Any], Any, int]  # a call, its result, and how many keys it reads


async def microseconds_per_key(reader: Reader, reads: int) -> float:
    call, expected, keys = reader
    if is_async := inspect.isawaitable(first := call()):
        await first
    calls, began = max(reads // keys, 100), time.process_time()
    for _ in range(calls):
        if (await call() if is_async else call()) != expected:
            raise RuntimeError("a read has returned a wrong value")
    return (time.process_time() - began) / calls / keys * 1e6


def tidemark_readers(stack: loopback.Stack) -> dict[str, Reader]:
    node, = loopback.start_cluster(stack, 1, "--in-memory")
    db, async_db = tidemark.Client(node.http), tidemark.AsyncClient(node.http)
    values = dict.fromkeys(KEYS, VALUE)
    db.txn([("w", key, VALUE) for key in KEYS])
    return {
        "get": (lambda: db.get(KEYS[0]), VALUE, 1),
        "get_many of 100": (lambda: db.get_many(KEYS), values, len(KEYS)),
        "asyncio get": (lambda: async_db.get(KEYS[0]), VALUE, 1),
        "asyncio get_many of 100": (lambda: async_db.get_many(KEYS), values, len(KEYS)),
    }


def redis_readers(stack: loopback.Stack) -> dict[str, Reader]:
    if not importlib.util.find_spec("redis") or not shutil.which("redis-server"):
        print("SKIPPED: Redis, because redis-py or redis-server is missing")
        return {}
    import redis.asyncio  # type: ignore[import]

    host, port = loopback.LOCALHOST, stack.port()
    stack.start(["redis-server", "--bind", host, "--port", port, "--save", ""], port, cwd=stack.dir)
    db, async_db = redis.Redis(host=host, port=port), redis.asyncio.Redis(host=host, port=port)
    db.set(KEYS[0], VALUE)
    print(f"redis-py {redis.__version__}, {'with' if redis.utils.HIREDIS_AVAILABLE else 'without'} hiredis")
    return {"redis-py get": (lambda: db.get(KEYS[0]), VALUE.encode(), 1),
            "redis-py asyncio get": (lambda: async_db.get(KEYS[0]), VALUE.encode(), 1)}


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--reads", type=int, default=2000, help="in each round")
    flags = parser.parse_args()
    with loopback.Stack() as stack, tidemark.session():
        readers = tidemark_readers(stack) | redis_readers(stack)
        rounds = [{name: await microseconds_per_key(reader, flags.reads) for name, reader in readers.items()}
                  for _ in range(flags.rounds)]
    for name in readers:
        print(f"{name:50} {statistics.median(one[name] for one in rounds):7.1f} µs per key")
    for name, base in [("get_many of 100", "get"), ("asyncio get_many of 100", "asyncio get"),
                       ("get", "redis-py get"), ("asyncio get", "redis-py asyncio get")]:
        if base in readers:
            print(f"{name + ' / ' + base:50} {statistics.median(one[name] / one[base] for one in rounds):7.3f}")


asyncio.run(main())
