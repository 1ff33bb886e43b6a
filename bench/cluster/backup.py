#!/usr/bin/env python3
"""What backups cost the writes of 64 clients, and the node's memory.

Each round measures without a backup, and then while one backup follows the other, which is the worst case.
"""
import argparse
import json
import pathlib
import socket
import statistics
import subprocess
import threading
import time

from nodes import Cluster, load

KEYS_AT_ONCE = 1000
WRITE = {"type": "write", "key": "busy", "value": "v" * 64}


def fill(port: int, keys: int) -> None:
    with socket.create_connection(("127.0.0.1", port)) as connection, connection.makefile() as answers:
        for first in range(0, keys, KEYS_AT_ONCE):
            ops = [["w", f"key{key:013}", f"{hash(str(key)):064x}"] for key in range(first, min(first + KEYS_AT_ONCE, keys))]
            connection.sendall(json.dumps({"body": {"type": "txn", "msg_id": 1, "txn": ops}}).encode() + b"\n")
            answer = json.loads(answers.readline())["body"]
            if answer["type"] != "txn_ok":
                raise SystemExit(answer)


def memory_mib(pid: int, field: str) -> int:
    lines = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(field)) >> 10


def back_up_until(stop: threading.Event, port: int, file: str, seconds: list[float]) -> None:
    while not stop.is_set():
        begun = time.monotonic()
        subprocess.run(["client_cli/client_cli", "--connect", f"127.0.0.1:{port}", "backup", file], check=True, capture_output=True)
        seconds.append(time.monotonic() - begun)


def measure(cluster: Cluster, port: int, rounds: int, seconds: int) -> None:
    pid = cluster.nodes[cluster.ports.index(port)].process.pid
    leader = [one for one in cluster.ports if one not in cluster.followers()]
    file = f"{cluster.stack.dir}/backup"
    ratios: list[float] = []
    took: list[float] = []
    growth = 0
    for _ in range(rounds):
        calm = load(leader, 64, seconds, **WRITE)
        before = memory_mib(pid, "VmRSS")
        pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5", encoding="ascii")  # resets VmHWM
        stop = threading.Event()
        backups = threading.Thread(target=back_up_until, args=(stop, port, file, took))
        backups.start()
        busy = load(leader, 64, seconds, **WRITE)
        stop.set()
        backups.join()
        ratios.append(busy["p99_us"] / calm["p99_us"])
        growth = max(growth, memory_mib(pid, "VmHWM") - before)
        print(f"  without: {calm}\n  with:    {busy}")
    print(f"at {'the leader' if port in leader else 'a follower'}: p99 of writes {statistics.median(ratios):.2f} times as long "
          f"({min(ratios):.2f} to {max(ratios):.2f}); a backup of {pathlib.Path(file).stat().st_size / 1e6:.0f} MB takes "
          f"{statistics.median(took):.1f} s; the node's {before} MiB grow by at most {growth} MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=3)
    flags = parser.parse_args()
    with Cluster(3) as cluster:
        fill(cluster.ports[0], flags.keys)
        followers = cluster.followers()
        for port in followers[0], next(port for port in cluster.ports if port not in followers):
            measure(cluster, port, flags.rounds, flags.seconds)


if __name__ == "__main__":
    main()
