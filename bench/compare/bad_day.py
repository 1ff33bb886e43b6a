"""The scenario in which one fault after another hits three regions, while users read their own writes."""
import collections
import contextlib
import dataclasses
import functools
import json
import math
import os
import pathlib
import re
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import charts
from applications import PYTHON, READERS, has_library
from documents import write
from measure import exact
from report import Report, table
from settings import Failed, Json, Settings, say
from sites import ROUND_TRIP_MS, Sites
from stores import HOST
from wan import Wan

REGIONS = "ABC"
LEADER, FOLLOWER, FAR_VOTER, HUB, REPLICA = range(5)
REGION_OF = {"n0": "A", "n1": "A", "n2": "B", "r3": "C", "r4": "C"}
LINK_BYTES_PER_S, SLOW_MS = 500_000, 300
USERS, VALUE_BYTES = 4, 2000  # the users of one process
# In units of --seconds.
CALM, FAULT, ALLOWED, ALLOWED_FOR_HUB, WINDOW, STEP = 5, 5, 7.5, 30, 5, 0.5
GOAL = 0.99


class Fault(NamedTuple):
    name: str
    apply: Callable[[bool], object]  # false repairs it
    allowed: float = ALLOWED


class Read(NamedTuple):
    region: str
    began: float
    ms: float
    outcome: str  # the node that has served it, "failed" or "missed"

    @property
    def is_local(self) -> bool:
        return REGION_OF.get(self.outcome) == self.region


def sender_of(hello: bytes) -> str:
    """Returns the region of the voter that has made a connection. Its name is the first string in its hello."""
    return REGION_OF[re.findall(rb"\x02\0\0\0(n\d)", hello)[0].decode()]


@contextlib.contextmanager
def three_regions(settings: Settings, wan: Wan) -> Iterator[Sites]:
    voters = iter(REGION_OF.values())
    settings = dataclasses.replace(settings, node_flags=[*settings.node_flags, "--prefer-leader", "n0,n1"])
    with Sites(settings, relay=lambda port: wan.way(sender_of, next(voters), port)) as sites:
        while sites.order[0] != LEADER:
            sites.ask(sites.order[0], type="transfer_leader", to=f"n{LEADER}")
            sites.settle()
        write(sites, "cart/", settings.keys, ["x" * 200])
        far = [wan.way("C", REGION_OF[f"n{node}"], sites.ports[node]) for node in (FOLLOWER, LEADER, FAR_VOTER)]
        sites.add_replica(far)
        sites.add_replica([sites.ports[HUB], *far])
        sites.until(lambda: all(sites.status(node).applied for node in (HUB, REPLICA)), "the replicas")
        yield sites


@contextlib.contextmanager
def users(sites: Sites, wan: Wan, reads: list[Read]) -> Iterator[None]:
    """All have the same list: the voters and the replica. Their reads are added at the end."""
    programs = [[*PYTHON, READERS / "user.py"]] + [["node", READERS / "user.js"]] * has_library("Node.js", "node", "-v")
    with contextlib.ExitStack() as stack:
        started = []
        for region in REGIONS:
            ports = [wan.way(region, place, sites.http_ports[node])
                     for node, place in enumerate(REGION_OF.values()) if node != HUB]
            variables = {"TIDEMARK_URL": ",".join(f"{HOST}:{port}" for port in ports), "TIDEMARK_ROUTE": "nearest"}
            for number, program in enumerate(programs):
                log = sites.folder / f"{region}{number}.reads"
                words = [str(word) for word in (*program, f"users/{region}{number}/", USERS, VALUE_BYTES)]
                with log.open("w") as output:
                    process = stack.enter_context(
                        subprocess.Popen(words, env=os.environ | variables, stdin=subprocess.PIPE, stdout=output))
                stack.callback(process.kill)
                started.append((region, log, process))
        sites.until(lambda: all(log.stat().st_size or process.poll() for _, log, process in started), "the first reads")
        yield
        for _, _, process in started:
            if process.stdin:
                process.stdin.close()
        for region, log, process in started:
            if status := process.wait(120):
                raise Failed(f"a client in region {region} has ended with status {status}")
            reads += [Read(region, *json.loads(line)) for line in log.read_text(encoding="utf-8").splitlines()]


def faults_of(sites: Sites, wan: Wan) -> list[Fault]:
    @functools.cache
    def leader() -> int:
        sites.until(lambda: any(sites.status(node).leads for node in sites.members()), "a leader")
        return max(sites.members(), key=lambda node: sites.status(node).leads)

    def slow_down(is_on: bool) -> None:
        wan.wires["B", "B"].delay_s = is_on * SLOW_MS / 2000

    return [Fault("a link stalls", lambda is_on: wan.stall("A", "B", is_on)),
            Fault("the leader dies", lambda is_on: (sites.kill if is_on else sites.start)(leader())),
            Fault("a node is slow", slow_down),
            Fault("a hub restarts", lambda is_on: (sites.kill if is_on else sites.start)(HUB), ALLOWED_FOR_HUB),
            Fault("a region is cut off", lambda is_on: wan.stall("C", "AB", is_on))]


def local_share(reads: Sequence[Read], begin: float, end: float) -> float:
    """The share of the reads that were served in their own region, in the region where it is lowest."""
    found = [[read.is_local for read in reads if read.region == region and begin <= read.began < end]
             for region in REGIONS]
    return min(sum(local) / max(len(local), 1) for local in found)


def latencies(reads: Sequence[Read], step: float, steps: int) -> list[float | None]:
    """For each step, the median time of the reads that were under way in it."""
    times = collections.defaultdict(list)
    for read in reads:
        for i in range(math.floor(read.began / step), math.floor((read.began + read.ms / 1000) / step) + 1):
            times[i].append(read.ms)
    return [statistics.median(times[i]) if times[i] else None for i in range(steps)]


def cpu_of_others() -> float:
    """The seconds that the machine has worked, but not for this process and the children that it has waited for."""
    user, nice, system = map(int, pathlib.Path("/proc/stat").read_text(encoding="utf-8").split()[1:4])
    return (user + nice + system) / os.sysconf("SC_CLK_TCK") - sum(os.times()[:4])


def measure_bad_day(settings: Settings) -> Json:
    unit, periods = settings.seconds, []
    reads: list[Read] = []
    started, others = time.monotonic(), cpu_of_others()
    with (contextlib.closing(Wan(REGIONS, ROUND_TRIP_MS / 1000, LINK_BYTES_PER_S)) as wan,
          three_regions(settings, wan) as sites, users(sites, wan, reads)):
        zero = time.time()
        time.sleep(CALM * unit)
        for fault in faults_of(sites, wan):
            say(f"  {fault.name}")
            began = time.time() - zero
            fault.apply(True)
            time.sleep(FAULT * unit)
            fault.apply(False)
            periods.append((fault, began, time.time() - zero))
            time.sleep((fault.allowed + WINDOW) * unit)
        length = time.time() - zero
    other_cores = (cpu_of_others() - others) / (time.monotonic() - started)
    if missed := [read for read in reads if read.outcome == "missed"]:
        raise Failed(f"{len(missed)} reads have missed their user's write, the first in region {missed[0].region}")
    reads = [read._replace(began=read.began - zero) for read in reads if read.began >= zero]
    step, rows = STEP * unit, []
    for fault, began, repaired in periods:
        due = repaired + fault.allowed * unit
        own = [read for read in reads if began <= read.began < due + WINDOW * unit]
        waits = (i * step for i in range(round(fault.allowed / STEP) + 1))
        back = next((s for s in waits if local_share(own, repaired + s, repaired + s + WINDOW * unit) >= GOAL), None)
        rows.append({"name": fault.name, "began": began, "repaired": repaired, "allowed": fault.allowed * unit,
                     "back": back, "share": local_share(own, due, due + WINDOW * unit),
                     "failed": sum(read.outcome == "failed" for read in own)})
    return {"reads": len(reads), "faults": rows, "other_cores": other_cores, "step": step, "latencies": [
        latencies([read for read in reads if read.region == region], step, int(length / step)) for region in REGIONS]}


def report_bad_day(results: Json) -> Report:
    faults = results["faults"]
    rows = [[one["name"], str(one["failed"]),
             f"over {one['allowed']:g} s" if one["back"] is None else f"{exact(one['back'])} s",
             f"{math.floor(1000 * one['share']) / 10:g} % after {one['allowed']:g} s"] for one in faults]
    text = table(["fault", "failed reads", "from the repair until 99 % are local", "local reads"], rows)
    series = {f"region {region}": values for region, values in zip(REGIONS, results["latencies"])}
    chart = charts.bad_day(results["reads"], [one["back"] for one in faults], results["step"], series,
                           [(one["name"], one["began"], one["repaired"]) for one in faults])
    return Report(f"{text}\n\nNone of {results['reads']:,} reads missed its user's write.",
                  other_charts={"bad-day.svg": chart})
