"""Measures the memory for which a container would kill a process."""
import pathlib
import re


def peak_mib(pid: int) -> int:
    """Returns the highest resident memory so far, without the program's file, whose pages the system can drop."""
    sizes = dict(re.findall(r"(\w+):\s*(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text()))
    return (int(sizes["VmHWM"]) - int(sizes["RssFile"])) >> 10
