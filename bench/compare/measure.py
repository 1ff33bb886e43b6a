"""Rounds of the load generator, and contenders in turn."""
import contextlib
import json
import math
import os
import statistics
import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from settings import Failed, Json, Settings, run, say
from stores import Store

Contender = Callable[[], Json]  # measures one round
# Of each contender, by name. It is a list, because a tool that sorts the keys of saved results would invert the ratios.
Rounds = list[tuple[str, list[Json]]]
DAY_MS = 86_400_000
# Generator flags for data that resembles web sessions: 40-byte keys, JSON objects of 100 to 500 bytes, and a TTL.
SESSIONS: Json = {"bytes": 100, "session_bytes": 500, "ttl_ms": DAY_MS}


def key_name(number: int) -> str:
    """As the generator names them."""
    return f"key:{number:012x}"


def generator_command(store: Store, flags: Json) -> list[str]:
    return [store.settings.program("generator"), *(
        f"--{name.replace('_', '-')}={round(one) if isinstance(one, float) else one}"
        for name, value in flags.items() for one in (value if isinstance(value, list) else [value]))]


def checked(store: Store, flags: Json, output: str, complaint: str) -> Json:
    """Parses the generator's output. Fails on a wrong value, or on a stale value unless the reads were local."""
    result: Json = json.loads(output)
    if result["wrong"] or (result["stale"] and flags.get("reading", "local") != "local"):
        raise Failed(f"{store.protocol} has answered with {result['wrong']} wrong and {result['stale']} stale values. "
                     f"The first reply that was not right: {complaint!r}")
    if result["errors"]:
        say(f"  {store.protocol}: {result['errors']} errors. {complaint!r}")
    return result


def generate(store: Store, flags: Json) -> Json:
    done = run(*generator_command(store, flags))
    return checked(store, flags, done.stdout, done.stderr)


@contextlib.contextmanager
def generating(store: Store, flags: Json) -> Iterator[Json]:
    """Runs the generator during a `with` statement. Afterwards the yielded dict holds the generator's result."""
    result: Json = {}
    command = generator_command(store, flags | {"ms": DAY_MS, "until_eof": 1})
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True, errors="replace") as process:
        try:
            yield result
            output, complaint = process.communicate()
        finally:
            process.kill()
    if process.returncode:
        raise Failed(f"the generator has ended with status {process.returncode}: {complaint[-500:]!r}")
    result |= checked(store, flags, output, complaint)


def load(store: Store, *, readers: slice = slice(-1, None), http: bool = False, tolerant: bool = False,
         **flags: Any) -> Json:
    """One round with these flags of the generator. Writes go to the leader, and reads to `readers` of `store.order`.

    Requests that fail do not count, and unless the round is `tolerant`, more than 1 % of them end the run."""
    store.settle()
    settings, term = store.settings, store.term
    ports = [(store.http_ports if http else store.ports)[node] for node in store.order]
    flags = {"protocol": store.protocol + "-http" * http, "tls": int(store.tls), "write_port": ports[0],
             "read_port": ports[readers], "pid": [store.processes[node].pid for node in store.order],
             "keys": settings.keys, "ms": 1000 * settings.seconds, "warm_ms": 100 * settings.seconds} | flags
    result = generate(store, flags)
    store.settle()
    operations, elections = result["writes"] + result["reads"], store.term - term
    if elections:
        say(f"  {store.protocol}: {elections} elections")
    if not tolerant and result["errors"] > operations / 100:
        raise Failed(f"{store.protocol}: more than 1 % of the requests have failed")
    cpu_s, seconds = result["cpu_s"], result["seconds"]
    return result | {"rate": operations / seconds, "elections": elections, "cpu_us": 1e6 * sum(cpu_s[:-1]) / operations,
                     "other_cores": max(0, (os.cpu_count() or 1) - (result["idle_s"] + sum(cpu_s)) / seconds)}


def fill(store: Store, keys: int, **data: Any) -> Json:
    return load(store, work="fill", keys=keys, warm_ms=0, tolerant=True, **(store.filling | data))


def in_turn(settings: Settings, contenders: Mapping[str, Contender], shown: str = "rate") -> Rounds:
    """Runs A B A B, so that a change of the machine's speed meets all alike. The progress shows the field `shown`."""
    results: dict[str, list[Json]] = {name: [] for name in contenders}
    for number in range(settings.rounds):
        for name, contender in contenders.items():
            results[name].append(contender())
        say(f"  round {number + 1} of {settings.rounds}, {shown}: "
            + "; ".join(f"{name} {short(rounds[-1][shown])}" for name, rounds in results.items()))
    return list(results.items())


def median(rounds: list[Json], field: str) -> float:
    return statistics.median(one[field] for one in rounds)


def median_round(sides: Iterable[list[Json]], field: str = "rate") -> list[Json]:
    """Each side's result in the round with the median ratio, so that "A vs B" agrees with that ratio."""
    rounds = sorted(zip(*sides), key=lambda one: one[0][field] / (one[1][field] if len(one) > 1 else 1))
    return list(rounds[(len(rounds) - 1) // 2])


def versus(results: list[Json], field: str = "rate") -> str:
    return " vs ".join(short(one[field]) for one in results)


def ratios(above: list[Json], below: list[Json], field: str = "rate") -> list[float]:
    return [a[field] / b[field] for a, b in zip(above, below)]


def ratio(above: list[Json], below: list[Json], field: str = "rate") -> str:
    """The median of the ratios of neighbouring rounds, with their range if there are several."""
    each = ratios(above, below, field)
    spread = f" ({short(min(each))} to {short(max(each))})" if len(each) > 1 else ""
    return f"**{short(statistics.median_low(each))}**{spread}"


def rounded(number: float) -> float:
    """Two significant digits. A third would show only the noise of the machine."""
    return float(f"{number:.2g}")


def short(number: float) -> str:
    """A measured time, rate or ratio. Both digits are shown, even if the second is 0."""
    if not (value := rounded(number)):
        return "0"
    return f"{value:,.{max(0, 1 - math.floor(math.log10(abs(value))))}f}"


def exact(count: float) -> str:
    """A count, or an average of counts with up to two decimals."""
    return f"{count:,.2f}".rstrip("0").rstrip(".")
