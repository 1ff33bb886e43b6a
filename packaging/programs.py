#!/usr/bin/env python3
"""What a program needs from the system, and how to run it even if it is for another processor.

usage: programs.py PROGRAM    prints its processor, as `uname -m` names it

For another processor, QEMU_LD_PREFIX names the folder that has the libraries.
"""
import os
import pathlib
import platform
import re
import subprocess
import sys

ELF_MACHINES = {62: "x86_64", 183: "aarch64"}


def machine_of(program: pathlib.Path) -> str:
    with program.open("rb") as file:
        header = file.read(20)
    if not header.startswith(b"\x7fELF"):
        sys.exit(f"{program} is not a program for Linux")
    return ELF_MACHINES.get(int.from_bytes(header[18:], "little"), platform.machine())


def is_foreign(program: pathlib.Path) -> bool:
    return machine_of(program) != platform.machine()


def system_root(program: pathlib.Path) -> pathlib.Path:
    if not is_foreign(program):
        return pathlib.Path("/")
    return pathlib.Path(os.environ.get("QEMU_LD_PREFIX") or sys.exit(f"{program} is for another processor: use tools/package"))


def output_of(program: pathlib.Path, *arguments: str) -> str:
    emulator = [f"qemu-{machine_of(program)}"] if is_foreign(program) else []
    plain = {name: value for name, value in os.environ.items() if not name.startswith(("TIDEMARK_", "HARNESS_"))}
    return subprocess.check_output([*emulator, program, *arguments], stdin=subprocess.DEVNULL, encoding="utf-8", env=plain)


def version_of(program: pathlib.Path) -> str:
    return output_of(program, "--version").split()[-1]


def find_in_elf(file: pathlib.Path, part: str, pattern: str) -> list[str]:
    return re.findall(pattern, subprocess.check_output(["readelf", "--wide", part, file], text=True,
                                                       env=os.environ | {"LC_ALL": "C"}))


def libraries_of(file: pathlib.Path) -> list[str]:
    return find_in_elf(file, "--dynamic", r"\(NEEDED\).*\[(.*)\]")


def loader_of(program: pathlib.Path) -> str:
    return find_in_elf(program, "--program-headers", r"interpreter: (.*)\]")[0]


def glibc_of(program: pathlib.Path) -> int:
    """Returns 34 if the program needs glibc 2.34."""
    return max(map(int, find_in_elf(program, "--version-info", r"Name: GLIBC_2\.(\d+)")), default=17)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(machine_of(pathlib.Path(sys.argv[1])))
