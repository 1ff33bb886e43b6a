"""Measures the memory for which a container would kill a process."""
import pathlib
import re


def _sizes_kib(pid: int) -> dict[str, str]:
    return dict(re.findall(r"(\w+):\s*(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text()))


def present_mib(pid: int) -> int:
    return int(_sizes_kib(pid)["RssAnon"]) >> 10


def peak_mib(pid: int) -> int:
    """Returns the highest resident memory so far, without the program's file, whose pages the system can drop."""
    sizes = _sizes_kib(pid)
    return (int(sizes["VmHWM"]) - int(sizes["RssFile"])) >> 10
