"""Runs the scenarios, and prints one line for each."""

import argparse
import collections
import signal
import sys
from collections.abc import Callable, Sequence

from .._cluster import Cluster, ClusterError
from ._driver import DriverError
from ._scenarios import SCENARIOS, Scenario
from ._trial import Failure, Skip, Trial

_MANUAL_PAGE = "docs/any-language.md"


def _print_escaped(line: str) -> None:
    """Prints a line with its control characters escaped, because it may contain output of the driver."""
    print("".join(char if char.isprintable() else ascii(char)[1:-1] for char in line) + "\n", end="", flush=True)


def _run_scenario(scenario: Scenario, cluster: Cluster, command: Sequence[str],
                  trace: Callable[[str], None]) -> tuple[str, str]:
    """Runs one scenario. Returns "ok", "skipped" or "FAILED", and an explanation."""
    for node in cluster.nodes:
        node.start()  # an earlier scenario may have killed the node
    cluster.wait_until_ready()
    try:
        with Trial(scenario.name, cluster, command, trace) as trial:
            scenario.run(trial)
    except Skip as skip:
        return "skipped", str(skip)
    except Failure as failure:
        return "FAILED", f"{scenario.rule}. But {failure}. See {_MANUAL_PAGE}#{scenario.section}"
    return "ok", scenario.rule


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m tidemark_server.check_client",
        description=f"Checks a client of Tidemark's HTTP API against real nodes. {_MANUAL_PAGE} describes the driver.")
    parser.add_argument("--only", metavar="NAME,...", help="run only these scenarios")
    parser.add_argument("--verbose", action="store_true", help="print each operation and each HTTP request")
    parser.add_argument("command", nargs=argparse.REMAINDER, help="the driver's program and its arguments")
    options = parser.parse_args()
    command = options.command[1:] if options.command[:1] == ["--"] else options.command
    if not command:
        parser.error("give the command that starts your driver")
    scenarios_by_name = {scenario.name: scenario for scenario in SCENARIOS}
    names = list(scenarios_by_name) if options.only is None else options.only.split(",")
    if unknown := [name for name in names if name not in scenarios_by_name]:
        parser.error(f"there is no scenario {unknown[0]!r}. The scenarios are {', '.join(scenarios_by_name)}")

    def trace(text: str) -> None:
        if options.verbose:
            _print_escaped(f"    {text}")

    signal.signal(signal.SIGTERM, signal.default_int_handler)  # treat SIGTERM like Ctrl-C, which also stops the driver
    counts: collections.Counter[str] = collections.Counter()
    try:
        with Cluster(lazy_replicas=1) as cluster:
            for name in dict.fromkeys(names):  # skip duplicates: a repeated scenario would find its keys already set
                verdict, text = _run_scenario(scenarios_by_name[name], cluster, command, trace)
                counts[verdict] += 1
                _print_escaped(f"{verdict:7} {name}: {text}")
    except (ClusterError, DriverError) as error:
        print(f"check_client: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130
    print(f"{counts['ok']} passed, {counts['FAILED']} failed, {counts['skipped']} skipped")
    return 1 if counts["FAILED"] else 0


if __name__ == "__main__":
    sys.exit(main())
