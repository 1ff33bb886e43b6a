"""The same as put.js: put.py tidemark|redis PORT WRITES"""
import functools
import importlib
import sys
import time

KEY, VALUE, TTL = "users/0", "v" * 128, 86_400


def main(kind: str, port: str, writes: str) -> None:
    library = importlib.import_module(kind)
    if kind == "redis":
        write = functools.partial(library.Redis(host="127.0.0.1", port=int(port)).set, ex=TTL)
    else:
        write = functools.partial(library.Client(f"127.0.0.1:{port}").put, ttl=TTL, session=library.Session())
    for _ in "warming up", "measuring":
        began = time.process_time()
        for _call in range(int(writes)):
            write(KEY, VALUE)
    print(1e6 * (time.process_time() - began) / int(writes))


main(*sys.argv[1:])
