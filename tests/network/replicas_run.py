#!/usr/bin/env python3
"""Kills nodes and read replicas at every tier, restores the cluster once, and has `harness check` judge the clients.

    bazel run //tests/network:replicas_run -- --seconds 300

Each client picks a node or replica at random for each request. The restore loses writes, so there are two histories:
that of the first cluster, and that of the restored one, which begins with what the backup covers. The exit status is 1
if either has a violation, or if the replicas have served less than --least-share of their reads from their copies.

With --day it plays a day of operation instead (replicas_day.py). Every process is restarted, one in each tier is
frozen, and the access token and the certificates are replaced. A replica behind a load balancer is cut off, a link
becomes slower than the writes, and the replicas behind the balancer are doubled. No read may fail at a running replica,
no other replica may reload, and after the faults each must follow its first choice.
"""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import math
import os
import pathlib
import random
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).absolute().parents[2] / "cluster"))
import loopback
from loopback import wait_for
from replicas_day import UPSTREAMS, Regions

Json = dict[str, Any]

KEYS = [f"{prefix}/{number}" for prefix in "ab" for number in range(4)]
# The upstreams of each replica. l1 and l2 can form a cycle, and l4 has only a prefix.
REPLICAS = {"u1": ["n2", "n3", "n1"], "u2": ["n3", "n1", "n2"], "l1": ["u1", "l2", "u2"], "l2": ["u2", "l1", "u1"],
            "l3": ["l1", "u2"], "l4": ["l2", "u1"]}
TIERS = [["n1", "n2", "n3"], ["u1", "u2"], ["l1", "l2", "l3", "l4"]]
REQUEST_WEIGHTS = {"write": 16, "delete": 2, "ryw_read": 55, "scan": 12, "changes": 10, "read": 5}
MAX_STALENESS_MS = 1000


def now_us() -> int:
    return time.monotonic_ns() // 1000


@dataclasses.dataclass
class Call:
    operation: Json  # as in a history
    request: Json
    reply: Json

    @property
    def cluster(self) -> str | None:
        """The one whose state the reply shows."""
        return self.reply.get("session", {}).get("cluster")


class Fleet:
    def __init__(self, stack: loopback.Stack, options: argparse.Namespace) -> None:
        self.folder, self.options = stack.dir, options
        self.processes = {name: loopback.Node(stack, name, http=False) for tier in TIERS for name in tier}
        self.data_dir = self.folder / "first"
        self.kills_by_tier = [0] * len(TIERS)
        self.bootstrap()
        for name in REPLICAS:
            self.start(name)

    def start(self, name: str, *flags: str) -> None:
        # So short a history makes replicas reload now and then.
        flags += ("--request-timeout-ms=2000", "--change-history-bytes=8192")
        process, program = self.processes[name], [self.options.node]
        if name in REPLICAS:
            upstreams = [self.processes[upstream].client for upstream in REPLICAS[name]]
            process.start_replica(upstreams, *flags, *["--prefix=a/"] * (name == "l4"), program=program)
        else:
            members = loopback.members(self.processes[member] for member in TIERS[0])
            process.start("--cluster", members, "--data-dir", self.data_dir, *flags, program=program)

    def bootstrap(self) -> None:
        for name in TIERS[0]:
            self.start(name, "--bootstrap")
        for name in TIERS[0]:
            while self.processes[name].ask(type="read", key="").get("code") != 20:
                self.check_processes(TIERS[0])

    def check_processes(self, names: list[str]) -> None:
        for name in names:
            if (status := self.processes[name].process.poll()) is not None:
                raise RuntimeError(f"{name} has ended with status {status}: {self.processes[name].log()[-2000:]}")

    def kill_in_turn(self, rng: random.Random, until: float) -> None:
        """Goes through the tiers at least once."""
        pause = self.options.kill_interval
        for number, (tier, names) in enumerate(itertools.cycle(enumerate(TIERS))):
            if number >= len(TIERS) and time.monotonic() >= until:
                return
            time.sleep(rng.uniform(0, pause))
            self.check_processes(list(self.processes))
            name = rng.choice(names)
            self.processes[name].kill()
            self.kills_by_tier[tier] += 1
            time.sleep(rng.uniform(0, pause))
            self.start(name)

    def restore(self, calls: list[Call]) -> Json:
        """Returns the session token of the backup. The replicas keep running, with writes that are lost."""
        backup, nodes = self.folder / "backup", ",".join(self.processes[name].client for name in TIERS[0])
        wait_for(lambda: subprocess.run([self.options.client, "--connect", nodes, "backup", backup], capture_output=True,
                                        check=False).returncode == 0, "a backup")
        checked = json.loads(subprocess.check_output([self.options.node, "check-backup", backup, "--json"]))
        cluster, index, *_ = checked["covers"].split(":")
        wait_for(lambda: sum(call.reply.get("commit_index", 0) > int(index) for call in calls[-500:]) >= 10, "writes to lose")
        self.check_processes(list(self.processes))
        self.data_dir = self.folder / "restored"
        for name in TIERS[0]:
            self.processes[name].kill()
        for name in TIERS[0]:
            subprocess.run([self.options.node, "restore", backup, "--data-dir", self.data_dir, "--id", name], check=True,
                           capture_output=True)
        self.bootstrap()
        return {"cluster": cluster, "index": int(index)}


class Client:
    """Sends one request after the other. After a verdict it begins a new session, as a user would."""

    numbers = itertools.count()  # of sessions and of values

    def __init__(self, fleet: Fleet | Regions, rng: random.Random) -> None:
        self.fleet, self.rng = fleet, rng
        self.begin_session()

    def begin_session(self) -> None:
        self.session_number = next(self.numbers)
        self.session: Json = {}
        self.since: Json | None = None

    def make_request(self) -> Json:
        (kind,) = self.rng.choices(list(REQUEST_WEIGHTS), list(REQUEST_WEIGHTS.values()))
        if kind == "changes" and not self.since:
            kind = "scan"
        request: Json = {"type": kind}
        request |= {"prefix": "a/"} if kind in ("scan", "changes") else {"key": self.rng.choice(KEYS)}
        if kind == "write":
            request["value"] = next(self.numbers)
        if kind == "changes":
            request["since"] = self.since
        if kind in ("ryw_read", "scan", "changes") and self.rng.random() < 0.5:
            request["max_staleness_ms"] = MAX_STALENESS_MS
        return request | {"session": self.session, "accept_restored": True}

    def call(self) -> Call | None:
        request, process = self.make_request(), self.rng.choice(list(self.fleet.processes.values()))
        operation = {"session": self.session_number, "node": process.name, "f": request["type"], "invoked": now_us()}
        operation |= {name: request[name] for name in ("key", "value", "prefix") if name in request}
        try:
            reply = process.ask(**request)
        except ConnectionRefusedError:
            return None
        except OSError:
            reply = {"code": 13}
        returned = now_us()
        operation |= outcome_of(request, reply)
        if operation["outcome"] != "indeterminate":
            operation["returned"] = returned
        if reply.get("reason", "").startswith("token_"):
            self.begin_session()
        elif reply.get("reason") == "compacted":
            self.since = None
        self.session, self.since = reply.get("session", self.session), reply.get("since", self.since)
        return Call(operation, request, reply)

    def run(self, calls: list[Call], interval: float, stopped: threading.Event) -> None:
        while not stopped.wait(self.rng.expovariate(1 / interval)):
            if call := self.call():
                calls.append(call)


def outcome_of(request: Json, reply: Json) -> Json:
    """The fields of a history that come from the reply."""
    is_update, code = request["type"] in ("write", "delete"), reply.get("code")
    if code is not None and (is_update or code != 20):
        return {"outcome": "indeterminate" if is_update and code in (0, 13) else "failed"}
    if is_update:
        return {"outcome": "ok", "index": reply["commit_index"]}
    fields = {name: reply[name] for name in ("value", "items", "changes", "complete") if name in reply}
    fields |= {"outcome": "ok", "index": reply.get("since", reply["session"])["index"]}
    if request["type"] != "read":
        fields["need"] = request["session"].get("index", 0)
    if "since" in request:
        fields["since"] = request["since"]["index"]
    if "max_staleness_ms" in request:
        fields["max_staleness"] = 1000 * request["max_staleness_ms"]
    return fields


def split_histories(calls: list[Call], backup: Json) -> dict[str, list[Json]]:
    """Updates with an open or a negative outcome may belong to either cluster."""
    def is_old(call: Call) -> bool:
        return call.cluster == backup["cluster"]

    def is_lost(call: Call) -> bool:
        return is_old(call) and call.operation.get("index", call.reply["session"]["index"]) > backup["index"]

    relevant = [call for call in calls if call.cluster or call.operation["f"] in ("write", "delete")]
    return {"first": [call.operation for call in relevant if is_old(call) or not call.cluster],
            "restored": [call.operation for call in relevant if not is_lost(call)]}


def violations_across_restore(calls: list[Call], backup: Json) -> list[str]:
    """Those that neither history can show."""
    old_cluster, violations = backup["cluster"], []
    first_new_write = min((call.operation["returned"] for call in calls
                           if "commit_index" in call.reply and call.cluster != old_cluster), default=math.inf)
    for call in (call for call in calls if call.cluster):
        sent_token = call.request["session"]
        bound_us = 0 if call.operation["f"] == "read" else call.operation.get("max_staleness", math.inf)
        if call.cluster != old_cluster and sent_token.get("cluster") == old_cluster and sent_token["index"] > backup["index"]:
            violations.append(f"the restored cluster has accepted a session that has seen lost writes: {call}")
        if call.cluster == old_cluster and sent_token.get("cluster", old_cluster) != old_cluster:
            violations.append(f"a session of the restored cluster has got the data of the first one: {call}")
        if call.cluster == old_cluster and call.operation["invoked"] > first_new_write + bound_us:
            violations.append(f"a read has got the data of the first cluster beyond its bound: {call}")
    return violations


def check_history(name: str, history: list[Json], fleet: Fleet | Regions) -> list[str]:
    file = fleet.folder / f"{name}.history"
    file.write_text("".join(json.dumps(operation) + "\n" for operation in history))
    failed = subprocess.run([fleet.options.harness, "check", file.name], cwd=fleet.folder, check=False).returncode
    return [f"{file.name} has not passed"] if failed else []


def evaluate_day(calls: list[Call], fleet: Regions) -> bool:
    def must_succeed(operation: Json) -> bool:
        return (operation["node"] in UPSTREAMS and operation["f"] not in ("write", "delete")
                and fleet.was_running(operation["node"], operation["invoked"] / 1e6, operation["returned"] / 1e6))

    problems = fleet.problems() + check_history("day", [call.operation for call in calls], fleet)
    reads = [call for call in calls if must_succeed(call.operation)]
    # A restarted process has no changes from before its start, and says so.
    failed = [call for call in reads if call.operation["outcome"] != "ok" and call.reply.get("reason") != "compacted"]
    problems += [f"a read has failed: {call}" for call in failed]
    longest = max(call.operation["returned"] - call.operation["invoked"] for call in reads)
    print(f"{len(calls):,} requests. Of {len(reads):,} reads at running replicas, {len(failed)} failed, and the longest "
          f"took {longest // 1000:,} ms.")
    print("\n".join(problems[:20]) or "no violation")
    return not problems


def evaluate_restore_run(calls: list[Call], backup: Json, fleet: Fleet) -> bool:
    problems = violations_across_restore(calls, backup)
    for name, history in split_histories(calls, backup).items():
        problems += check_history(name, history, fleet)
    reads = [call for call in calls if call.operation["node"] in REPLICAS and call.operation["f"] not in ("write", "delete")]
    served_locally = sum(call.reply.get("served_by") == call.operation["node"] for call in reads)
    share = served_locally / max(1, len(reads))
    verdict_count = sum(call.reply.get("reason", "").startswith("token_") for call in calls)
    logs = "".join(fleet.processes[name].log() for name in REPLICAS)
    print(f"{len(calls):,} requests, of which {sum(not call.cluster for call in calls):,} got an error and {verdict_count} of "
          f"those a verdict. Kills by tier: {fleet.kills_by_tier}. The replicas logged {logs.count('has loaded')} loads and "
          f"{logs.count('its copy, because')} dropped copies, and served {served_locally:,} of {len(reads):,} reads from their "
          f"own copies ({share:.0%}).")
    if share < fleet.options.least_share:
        problems.append("too few reads were served from copies")
    print("\n".join(problems[:20]) or "no violation")
    return not problems


def parse_arguments() -> argparse.Namespace:
    def program(path: str) -> str:
        return os.path.abspath(shutil.which(path) or parser.error(f"{path} is no program"))

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--seconds", type=float, default=300, help="of the whole run; a day takes a minute more (300)")
    add("--day", action="store_true", help="play a day of operation")
    add("--kill-interval", type=float, default=2, help="the mean time from one kill to the next, in seconds (2)")
    add("--clients", type=int, default=8, help="(8)")
    add("--rate", type=float, default=200, help="requests a second of all clients, at most (200)")
    add("--least-share", type=float, default=0.5, help="of the reads at replicas that their copies must serve (0.5)")
    add("--seed", type=int, default=random.randrange(1 << 32), help="of the requests and kills; their timing still varies")
    add("--keep", type=pathlib.Path, metavar="DIR", help="copy the histories and logs to this absolute path")
    for name, built in ("node", "node/node"), ("client", "client_cli/client_cli"), ("harness", "harness/harness"):
        add(f"--{name}", type=program, default=built, metavar="PROGRAM", help=f"({built})")
    options = parser.parse_args()
    if min(options.seconds, options.kill_interval, options.clients, options.rate) <= 0:
        parser.error("--seconds, --kill-interval, --clients and --rate must be above 0")
    return options


@contextlib.contextmanager
def client_load(fleet: Fleet | Regions, rng: random.Random) -> Iterator[list[Call]]:
    options, stopped = fleet.options, threading.Event()
    calls: list[Call] = []
    with concurrent.futures.ThreadPoolExecutor(options.clients) as pool:
        clients = [pool.submit(Client(fleet, random.Random(rng.random())).run, calls, options.clients / options.rate, stopped)
                   for _ in range(options.clients)]
        try:
            yield calls
        finally:
            stopped.set()
    for client in clients:
        client.result()


def main() -> int:
    options = parse_arguments()
    print(f"seed {options.seed}", flush=True)
    rng = random.Random(options.seed)
    with loopback.Stack() as stack:
        if options.keep:
            stack.callback(shutil.copytree, stack.dir, options.keep, dirs_exist_ok=True,
                           ignore=shutil.ignore_patterns("first", "restored", "data"))
        if options.day:
            regions = Regions(stack, options)
            with client_load(regions, rng) as calls:
                regions.run_day()
            return 0 if evaluate_day(calls, regions) else 1
        fleet, started_at = Fleet(stack, options), time.monotonic()
        with client_load(fleet, rng) as calls:
            fleet.kill_in_turn(rng, started_at + options.seconds / 2)
            backup = fleet.restore(calls)
            fleet.kill_in_turn(rng, started_at + options.seconds)
        fleet.check_processes(list(fleet.processes))
        passed = evaluate_restore_run(calls, backup, fleet)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
