#!/usr/bin/env python3
"""Runs correct and wrong nodes under `harness run` with its default flags, and prints a row for each run.

    tests/harness/node_table.py [--seeds 5] [--jobs 1] [--only REGEX]

Each correct node must pass, and so must `harness check` for the histories of its run. Each wrong node must fail. Run
this script from the repository's root, after `bazel build //harness //node`. A run takes up to two minutes.
"""
import argparse
import concurrent.futures
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HARNESS = os.path.abspath(os.environ.get("HARNESS", "bazel-bin/harness/harness"))
NODE = os.path.abspath(os.environ.get("NODE", "bazel-bin/node/node"))
PASSED, FAILED = 0, 1


def script(path: str) -> str:
    return f"'{sys.executable}' -B -S '{os.path.abspath(path)}'"


def example(name: str) -> str:
    return script(f"examples/ryw_nodes/{name}.py")


# By name: the expected exit status, and the arguments of `harness run`.
ROWS = {
    "tidemark": (PASSED, ["--bin", NODE]),
    "tidemark, 2 nodes": (PASSED, ["--bin", NODE, "--nodes=2"]),
    "tidemark, 5 nodes": (PASSED, ["--bin", NODE, "--nodes=5"]),
    "tidemark, latency 100": (PASSED, ["--bin", NODE, "--latency=100"]),
    **{name: (PASSED, ["--bin", example(name)]) for name in ("right", "virtual_clock", "raft")},
    "raft, elections of 2 to 4 s": (PASSED, ["--bin", example("raft") + " 2"]),
    "proxy to lin-kv": (PASSED, ["--bin", script("tests/harness/proxy_node.py")]),
    **{name: (FAILED, ["--bin", example(name)]) for name in ("ignores_index", "answers_anyway", "acknowledges_early")},
}


def judge(name: str, seed: int) -> bool:
    expected, arguments = ROWS[name]
    began = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        def harness(*words: str | Path) -> subprocess.CompletedProcess[str]:
            return subprocess.run([HARNESS, *words], cwd=folder, capture_output=True, text=True, check=False)

        done = harness("run", f"--seed={seed}", *arguments)
        if done.returncode == expected == PASSED:
            done = harness("check", *Path(folder).glob("harness-run/*.history"))
    is_right = done.returncode == expected
    print(f"{'ok   ' if is_right else 'WRONG'}  {name}, seed {seed}, {time.monotonic() - began:.0f} s",
          *([] if is_right else [done.stdout + done.stderr[-2000:]]), sep="\n", flush=True)
    return is_right


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seeds", type=int, default=5, help="runs of each node")
    parser.add_argument("--jobs", type=int, default=1, help="runs at a time")
    parser.add_argument("--only", default="", help="a regular expression for the row's name")
    options = parser.parse_args()
    cells = [(name, seed) for seed in range(1, options.seeds + 1) for name in ROWS if re.search(options.only, name)]
    if not cells:
        parser.error("no row matches")
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        wrong = list(pool.map(lambda cell: judge(*cell), cells)).count(False)
    print(f"{len(cells)} runs, {wrong} with a wrong verdict")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
