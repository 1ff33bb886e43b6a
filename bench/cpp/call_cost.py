#!/usr/bin/env python3
"""Measures the CPU time that a call of the C++ library costs the application, beside hiredis.

Prints the rows for C++ in docs/performance.md. It needs redis-server and hiredis.

Values have 128 bytes. Reads are token reads at a follower, and both stores flush each write to disk. The libraries take
turns, and a ratio is the median of the rounds' ratios, with their lowest and highest in parentheses.
"""
import importlib
import statistics
import subprocess
import sys
from typing import Any

sys.path.append("cluster")
loopback = importlib.import_module("loopback")

ROUNDS = 5
READS = 20_000
PIPELINED_READS = 200_000
WRITES = 2_000


def cpu_per_call(port: int, *flags: str) -> float:
    return float(subprocess.check_output(["bench/cpp/caller", f"--port={port}", *flags]))


def print_row(call: str, library: str, tidemark_port: int, redis_port: int, *flags: str) -> None:
    rounds = [(cpu_per_call(tidemark_port, *flags), cpu_per_call(redis_port, "--redis", *flags)) for _ in range(ROUNDS)]
    tidemark_us, redis_us = (statistics.median(times) for times in zip(*rounds, strict=True))
    ratios = [ours / theirs for ours, theirs in rounds]
    print(f"| C++: CPU for {call}, in µs | {tidemark_us:.1f} | {redis_us:.1f} "
          f"| **{statistics.median(ratios):.1f}** ({min(ratios):.1f} to {max(ratios):.1f}) | {library} |", flush=True)


def ports_by_role(nodes: list[Any]) -> dict[str, int] | None:
    """Returns None until the cluster has a leader."""
    ports = {node.ask(type="status")["role"]: node.client_port for node in nodes}
    return ports if ports.keys() == {"leader", "follower"} else None


def main() -> None:
    with loopback.Stack() as stack:
        nodes = loopback.start_cluster(stack, 3, "--data-dir", stack.dir / "data", http=False)
        redis_port = stack.port()
        stack.start(["redis-server", "--bind", loopback.LOCALHOST, "--port", redis_port, "--save", "",
                     "--appendonly", "yes", "--appendfsync", "always"], redis_port, cwd=stack.dir)
        ports = loopback.wait_for(lambda: ports_by_role(nodes), "a leader")
        print_row("a read", "hiredis", ports["follower"], redis_port, f"--calls={READS}")
        print_row("a read, with 32 in flight", "hiredis, pipelined", ports["follower"], redis_port,
                  f"--calls={PIPELINED_READS}", "--pipelined")
        print_row("a write", "hiredis, with fsync", ports["leader"], redis_port, f"--calls={WRITES}", "--writes")


if __name__ == "__main__":
    main()
