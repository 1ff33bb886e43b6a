"""Three voters with read replicas or learners around them."""
import contextlib
import os
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence

from capacity import upper_tier
from settings import Failed, Settings
from stores import HOST, Tidemark

VOTERS = 3
CORES = sorted(os.sched_getaffinity(0))
# What is measured has the first, and the other replicas and learners the second. So they do not take turns on a core.
MEASURED, OTHERS = CORES[:(len(CORES) + 1) // 2], CORES[len(CORES) // 2:]


@contextlib.contextmanager
def on_cores(cores: Sequence[int]) -> Iterator[None]:
    """Applies to the processes and threads that are started meanwhile."""
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, cores)
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


def cpu_seconds(process: subprocess.Popen[bytes]) -> float:
    return time.clock_gettime(~process.pid << 3 | 2)  # the clock that clock_getcpuclockid returns on Linux


class Fleet(Tidemark):
    """Its replicas are numbered after its members, and are not in `order`."""

    def __init__(self, settings: Settings, learners: int = 0, relay: Callable[[int], int] = lambda port: port) -> None:
        super().__init__(settings, VOTERS + learners, relay)
        self.replicas: dict[int, list[object]] = {}  # the flags of each

    def command(self, node: int) -> list[object]:
        if node in self.replicas:
            return [self.settings.program("node"), "replica", "--id", f"r{node}",
                    "--client-listen", f"{HOST}:{self.ports[node]}", *self.replicas[node]]
        learners = ",".join(f"n{i}" for i in range(VOTERS, self.size))
        # An election could make an upstream the leader.
        patient = [] if "--election-timeout-ms" in self.settings.node_flags else ["--election-timeout-ms", 2000, 3000]
        return [*super().command(node), *patient, *(["--learners", learners] if learners else [])]

    def start(self, node: int) -> None:
        with on_cores(OTHERS) if VOTERS <= node < self.size else contextlib.nullcontext():
            super().start(node)

    def members(self) -> list[int]:
        return [node for node in super().members() if node not in self.replicas]

    def follower_ports(self) -> list[int]:
        return [self.ports[node] for node in self.order[1:] if node < VOTERS]

    def add_replica(self, upstream_port: int | Sequence[int], *flags: object) -> int:
        node = len(self.ports)
        self.ports.append(self.stack.port())
        upstreams = [upstream_port] if isinstance(upstream_port, int) else upstream_port
        self.replicas[node] = ["--from", ",".join(f"{HOST}:{port}" for port in upstreams), *flags]
        self.start(node)
        return node

    def retire(self, replica: int, prefix: str, keys: int) -> None:
        """Ends a replica, which must have loaded so many keys."""
        reply = self.ask(replica, type="scan", prefix=prefix, count_only=True, session={})
        if (reply.get("count"), reply.get("served_by")) != (keys, f"r{replica}"):
            raise Failed(f"a replica that has loaded {keys} keys answers {reply}")
        self.kill(replica)
        del self.replicas[replica]

    def add_tiers(self, count: int) -> None:
        """An eighth follow the two followers, and feed the others. The last one is that to be measured."""
        upstreams, upper = self.follower_ports(), upper_tier(count)
        for number in range(count):
            if number == upper:
                upstreams = [self.ports[node] for node in self.replicas]
            with on_cores(OTHERS) if number < count - 1 else contextlib.nullcontext():
                self.add_replica(upstreams[number % len(upstreams)])
        self.settle()

    def settle(self) -> None:
        """Also waits until each replica has all writes."""
        leader = self.order[:1]
        super().settle()
        if self.replicas and leader != self.order[:1]:
            raise Failed("the leader has changed, and now feeds replicas itself")
        applied = self.status(self.order[0]).applied
        self.until(lambda: all(self.status(node).applied >= applied for node in self.replicas), "the replicas")
