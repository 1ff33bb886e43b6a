"""Stores many web sessions on three voters and a replica, and measures the operations that get slow at that size."""
import contextlib
import functools
import re
import time
import urllib.request
from collections.abc import Iterator

from measure import SESSIONS, generate, generating, short
from report import Report, table
from settings import Failed, Json, Settings, run, say
from sizes import TIMEOUT_S, expect_keys
from stores import HOST, TidemarkWithHttp

LEADER, UPSTREAM, RESTARTED, REPLICA = range(4)
LONGEST_STEP_MS = 50
SMALL_SESSIONS = SESSIONS | {"session_bytes": 100}
STEADY_LOAD: Json = {"work": "session", "reading": "token", "connections": 16, "rate": 1_000, "reads": 4}
# All nodes share one machine, so each node gets an explicit memory limit, large enough for two copies of the data.
GUARD_BYTES, GUARD_BYTES_PER_KEY = 256 << 20, 700


class Cluster(TidemarkWithHttp):
    """A cluster that starts with one voter, so that the data can be loaded without replicating each write.

    The other nodes join later from a snapshot, which is much faster.
    """

    def __init__(self, settings: Settings, keys: int) -> None:
        super().__init__(settings, size=1)
        self.keys = keys
        self.lasting = keys - keys // 5  # the number of keys that do not expire during the run
        self.phases: list[Json] = []

    def command(self, node: int) -> list[object]:
        guard = ["--memory-guard", GUARD_BYTES + GUARD_BYTES_PER_KEY * self.keys]
        if node != REPLICA:
            return [*super().command(node), *guard]
        return [self.settings.program("node"), "replica", "--id", f"n{node}", "--from", f"{HOST}:{self.ports[UPSTREAM]}",
                "--client-listen", f"{HOST}:{self.ports[node]}", "--http-listen", f"{HOST}:{self.http_ports[node]}", *guard]

    def metric(self, node: int, name: str) -> float:
        with urllib.request.urlopen(f"http://{HOST}:{self.http_ports[node]}/metrics", timeout=30) as page:
            found = re.search(rf"^tidemark_{name} (\S+)$", page.read().decode(), re.MULTILINE)
        if not found:
            raise Failed(f"n{node} has no metric {name}")
        return float(found[1])

    def catch_up(self) -> None:
        """Waits until all nodes catch up with the leader. A second wait covers the writes made during the first."""
        def have(index: int) -> bool:
            return all(self.status(node).applied >= index for node in self.processes)

        for _ in range(2):
            self.until(functools.partial(have, self.status(LEADER).applied), "all to catch up", TIMEOUT_S)

    @contextlib.contextmanager
    def phase(self, title: str) -> Iterator[Json]:
        """Runs a background load during the `with` block and until all nodes catch up. Records the results."""
        say(title)
        phase: Json = {"title": title, "errors": 0}
        reader = REPLICA if REPLICA in self.processes else LEADER
        steady = STEADY_LOAD | SMALL_SESSIONS | {"keys": self.lasting, "write_port": self.ports[LEADER],
                                                 "read_port": self.ports[reader]}
        with generating(self, steady) as result:
            yield phase
            self.catch_up()
        term = max(self.status(node).term for node in self.processes)
        steps = {f"n{node}": 1e3 * self.metric(node, "longest_step_cpu_seconds") for node in self.processes}
        phase |= {"seconds": result["seconds"], "errors": phase["errors"] + result["errors"], "elections": term - self.term,
                  "stall_ms": result["stall_ms"], "requests": result["writes"] + result["reads"],
                  "step_ms": max(steps.values()), "peak_mib": max(self.memory_mib(node, "VmHWM") for node in self.processes)}
        self.term = term
        self.phases.append(phase)
        say(f"  {phase['seconds']:.1f} s, {phase['elections']} elections, {phase['errors']} failed requests; longest steps: "
            + ", ".join(f"{name} {ms:.1f} ms" for name, ms in steps.items()))

    def in_bulk(self, work: str, first: int, keys: int, **flags: object) -> Json:
        return generate(self, SMALL_SESSIONS | {"work": work, "first_key": first, "keys": keys, "connections": 2,
                                                "batch": 500, "write_port": self.ports[LEADER]} | flags)

    def take_snapshot(self, node: int) -> None:
        """Makes `node` take a snapshot by requesting a backup from it.

        The request has a long timeout, because a retry would have to wait for a newer snapshot.
        """
        self.until(lambda: self.ask(node, TIMEOUT_S, type="backup")["type"] == "backup_ok", "a snapshot", TIMEOUT_S)

    def add_voter(self) -> None:
        node = self.add_node()
        self.start(node)
        reply = self.ask(LEADER, type="add_member", node=f"n{node}", peer=f"{HOST}:{self.peer_ports[node]}")
        if reply["type"] != "add_member_ok":
            raise Failed(f"the new member was refused: {reply}")
        self.until(lambda: not self.ask(node, type="status").get("learner", False) and self.status(node).applied > 0,
                   "the new voter", TIMEOUT_S)


def grow(cluster: Cluster) -> None:
    say(f"writing {cluster.keys:,} sessions at one node")
    say(f"  {cluster.in_bulk('fill', 0, cluster.keys)['seconds']:.1f} s")
    cluster.take_snapshot(LEADER)
    with cluster.phase("two voters join"):
        cluster.add_voter()
        cluster.add_voter()
    with cluster.phase("the replica loads"):
        cluster.start(cluster.add_node())


def miss_a_snapshot(cluster: Cluster) -> float:
    """Overwrites keys and takes a snapshot while a follower is down. Returns the mean seconds per overwrite."""
    # In a large run, this is more than the leader keeps in its log, so the stopped follower will need a snapshot.
    keys = cluster.keys // 10
    with cluster.phase("a follower is down, and a tenth is overwritten") as phase:
        cluster.kill(RESTARTED)
        overwritten = cluster.in_bulk("fill", cluster.lasting, keys)
        phase["errors"] = overwritten["errors"]
    with cluster.phase("a backup of the leader"):
        backup = cluster.folder / "backup"
        run(cluster.settings.program("client"), "--connect", f"{HOST}:{cluster.ports[LEADER]}", "backup", backup)
        backup.unlink()
    with cluster.phase("the follower catches up") as phase:
        snapshot_index = cluster.ask(LEADER, type="status")["snapshot_index"]
        cluster.start(RESTARTED)
        cluster.catch_up()
        by_snapshot = cluster.ask(RESTARTED, type="status").get("snapshot_index") == snapshot_index
        phase["title"] += " by a snapshot" if by_snapshot else " by the log"
    return overwritten["seconds"] / keys


def expire(cluster: Cluster, seconds_per_key: float) -> None:
    keys = cluster.keys - cluster.lasting
    seconds = 1 + 5 * keys * seconds_per_key
    with cluster.phase(f"{keys:,} keys get one deadline") as phase:
        deadline = time.monotonic() + seconds
        phase["errors"] = cluster.in_bulk("expire", cluster.lasting, keys, ttl_ms=1_000 * seconds)["errors"]
    time.sleep(max(0, deadline - 1 - time.monotonic()))
    with cluster.phase("they expire"):
        cluster.until(lambda: cluster.metric(LEADER, "keys") <= cluster.lasting, "the keys to expire", TIMEOUT_S)
    with cluster.phase("their memory is compacted"):
        time.sleep(cluster.settings.seconds * cluster.keys / 500_000)


def faults_in(phases: list[Json]) -> list[str]:
    faults = [f"{phase['title']}: {phase[field]} {what}" for phase in phases
              for field, what in (("elections", "elections"), ("errors", "failed requests")) if phase[field]]
    if (longest := max(phase["step_ms"] for phase in phases)) > LONGEST_STEP_MS:
        faults.append(f"a step has taken {longest:.0f} ms of CPU time, and {LONGEST_STEP_MS} are allowed")
    return faults


def measure_many_sessions(settings: Settings) -> Json:
    with Cluster(settings, settings.sizes[-1]) as cluster:
        grow(cluster)
        with cluster.phase("each voter takes a snapshot"):
            for node in LEADER, UPSTREAM, RESTARTED:
                cluster.take_snapshot(node)
        with cluster.phase("a follower is killed and restarts"):
            cluster.kill(RESTARTED)
            cluster.start(RESTARTED)
        expire(cluster, miss_a_snapshot(cluster))
        for node in cluster.processes:
            expect_keys(cluster, node, cluster.lasting)
        result = {"keys": cluster.keys, "phases": cluster.phases,
                  "reloads": round(cluster.metric(REPLICA, "replica_loads_total")) - 1}
    if faults := faults_in(cluster.phases):
        say(report_many_sessions(result).text)
        raise Failed("; ".join(faults))
    return result


def report_many_sessions(result: Json) -> Report:
    phases = result["phases"]
    text = table([f"with {result['keys']:,} sessions", "seconds", "longest stall in ms"],
                 [[phase["title"], short(phase["seconds"]), short(phase["stall_ms"])] for phase in phases])
    total = {field: sum(phase[field] for phase in phases) for field in ("elections", "errors", "requests")}
    most = {field: short(max(phase[field] for phase in phases)) for field in ("step_ms", "peak_mib")}
    return Report(f"{text}\n\nThere were {total['elections']} elections and {result['reloads']} reloads of the replica. "
                  f"{total['errors']} requests failed, and {total['requests']:,} succeeded.\n"
                  f"The longest step took {most['step_ms']} ms of CPU time, and the largest process {most['peak_mib']} MiB.")
