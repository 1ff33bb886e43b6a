"""Measures the memory for which a container would kill a process."""
import contextlib
import os
import pathlib
import re


def _sizes_kib(pid: int) -> dict[str, str]:
    return dict(re.findall(r"(\w+):\s*(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text()))


def anonymous_mib(pid: int) -> int:
    return int(_sizes_kib(pid)["RssAnon"]) >> 10


def peak_mib(pid: int) -> int:
    """Returns the highest resident memory so far, without the program's file, whose pages the system can drop."""
    sizes = _sizes_kib(pid)
    return (int(sizes["VmHWM"]) - int(sizes["RssFile"])) >> 10


def socket_mib(pid: int) -> int:
    """Returns what the kernel holds for the receivers of the process's TCP sockets. A container counts that too."""
    open_files = set()
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            open_files.add(str(descriptor.readlink()))
    rows = [line.split() for line in pathlib.Path(f"/proc/{pid}/net/tcp").read_text().splitlines()[1:]]
    return sum(int(row[4].partition(":")[0], 16) for row in rows if f"socket:[{row[9]}]" in open_files) >> 20


def huge_page_mib(pid: int) -> int:
    """Returns how much the kernel would add where transparent huge pages are set to `always`.

    It fills up each huge page that has a resident page, unless the process has opted out. That takes minutes, so the
    result is computed from the page map.
    """
    size_file = pathlib.Path("/sys/kernel/mm/transparent_hugepage/hpage_pmd_size")
    if not size_file.exists():
        return 0
    page_bytes, huge_page_bytes = os.sysconf("SC_PAGESIZE"), int(size_file.read_text())
    areas = re.findall(r"(?ms)^(\w+)-(\w+) rw-p \w+ 00:00 .*?^VmFlags:([^\n]*)",
                       pathlib.Path(f"/proc/{pid}/smaps").read_text())
    added_bytes = 0
    with open(f"/proc/{pid}/pagemap", "rb", 0) as page_map:
        for begin, end, flags in areas:
            if "nh" in flags.split():
                continue
            for address in range(-(-int(begin, 16) // huge_page_bytes) * huge_page_bytes,
                                 int(end, 16) - huge_page_bytes + 1, huge_page_bytes):
                entries = os.pread(page_map.fileno(), huge_page_bytes // page_bytes * 8, address // page_bytes * 8)
                present = sum(entry >> 63 for entry in memoryview(entries).cast("Q"))
                added_bytes += -present * page_bytes % huge_page_bytes
    return added_bytes >> 20


def container_mib(pid: int) -> int:
    """Returns what a container would count for the process as it is now, with any setting of huge pages."""
    return anonymous_mib(pid) + socket_mib(pid) + huge_page_mib(pid)
