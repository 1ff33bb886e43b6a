"""What a run is given: the programs, and how long it measures."""
import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import sys
from typing import Any

Json = dict[str, Any]

TOP = pathlib.Path(os.path.abspath(__file__)).parents[2]  # of the sources
# Each has a flag of this name, and a variable in capitals. Without them, the first of these that exists is taken.
# Bazel runs this in a folder that has its programs.
PROGRAMS = {
    "node": ["node/node", f"{TOP}/bazel-bin/node/node", "tidemark-node"],
    "client": ["client_cli/client_cli", f"{TOP}/bazel-bin/client_cli/client_cli", "client_cli"],
    "generator": ["bench/compare/generator/generator", f"{TOP}/bazel-bin/bench/compare/generator/generator"],
    "etcd": ["etcd"],
    "redis": ["redis-server", "valkey-server"],
}


class Failed(Exception):
    """Nothing can be measured, or a reply was wrong."""


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def run(*command: object, text: str = "", timeout: float = 1800) -> subprocess.CompletedProcess[str]:
    """Runs a program that must succeed, with `text` as its input."""
    words = [str(word) for word in command]
    done = subprocess.run(words, input=text, capture_output=True, text=True, errors="replace", timeout=timeout,
                          check=False)
    if done.returncode:
        raise Failed(f"{os.path.basename(words[0])} has ended with status {done.returncode}: {done.stderr[-500:]!r}")
    return done


def users_path(path: str) -> pathlib.Path:
    """`bazel run` leaves the directory from which the user means it."""
    return pathlib.Path(os.environ.get("BUILD_WORKING_DIRECTORY", "."), path).absolute()


def given_program(path: str) -> str:
    if found := shutil.which(str(users_path(path)) if "/" in path else path):
        return found
    raise Failed(f"{path} is no program")


def find_program(name: str, given: str | None) -> str | None:
    if given := given or os.environ.get(name.upper()):
        return given_program(given)
    return next(filter(None, map(shutil.which, PROGRAMS[name])), None)


@dataclasses.dataclass(frozen=True)
class Settings:
    programs: dict[str, str | None]
    other_node: str | None
    node_flags: list[str]
    rounds: int
    seconds: float  # of an ordinary round; all other durations are multiples of it
    sizes: list[int]
    rows: list[str]
    replicas: int

    @property
    def keys(self) -> int:
        """How many there are where the size is not the subject."""
        return min(10_000, self.sizes[0])

    def program(self, name: str) -> str:
        if found := self.programs[name]:
            return found
        raise Failed(f"{name} is missing: name it with --{name} or ${name.upper()}")

    def version(self, name: str) -> str:
        found = re.search(r"\d+\.\d+[\w.+-]*", run(self.program(name), "--version").stdout)
        return found[0] if found else ""

    def has(self, peer: str, least_version: str = "") -> bool:
        """Says so if the peer is missing or too old."""
        def numbers(version: str) -> list[int]:
            return [int(part) for part in re.findall(r"\d+", version)]

        if not self.programs[peer]:
            say(f"  {peer} is left out: install {peer}-server, or name it with --{peer} or ${peer.upper()}")
            return False
        if least_version and numbers(version := self.version(peer)) < numbers(least_version):
            say(f"  {peer} {version} is left out: this row needs {least_version} or later")
            return False
        return True

    def with_node(self, node: str) -> "Settings":
        return dataclasses.replace(self, programs=self.programs | {"node": node})

    def describe(self) -> Json:
        """The machine, the versions and the durations, to be kept with the results."""
        def field(file: str, pattern: str) -> str:
            found = os.path.exists(file) and re.search(pattern, pathlib.Path(file).read_text(encoding="utf-8"))
            return found[1] if found else ""

        titles = {"node": "Tidemark", "etcd": "etcd", "redis": "Redis"}
        versions = {title: self.version(name) for name, title in titles.items() if self.programs[name]}
        memory_gib = int(field("/proc/meminfo", r"MemTotal:\s*(\d+)")) / 2**20
        processor = field("/proc/cpuinfo", r"model name\s*: (.*)") or os.uname().machine
        machine = [f"{os.cpu_count()} cores of {processor}", f"{memory_gib:.0f} GiB",
                   field("/etc/os-release", r'PRETTY_NAME="(.*)"')]
        return {"machine": ", ".join(filter(None, machine)), "versions": versions, "rounds": self.rounds,
                "seconds": self.seconds, "node_flags": self.node_flags}
