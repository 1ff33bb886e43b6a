"""Separate hosts on one machine. Each has its own address, name, users, files and systemd.

A test calls `isolate`, which starts the test again in namespaces where the machine's root is read-only and no route
leads out. The hosts are nested in these namespaces, so the kernel ends the hosts and frees their files with the test.
"""

import itertools
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from typing import Any, NoReturn

from loopback import TIMEOUT, wait_for

from rig import host_files

PATH = "/usr/sbin:/usr/bin"
BOOT = pathlib.Path(__file__).absolute().with_name("boot_host.sh")
# A cgroup outlives its processes. This script waits for the end of its stdin, which comes even if the test is killed.
REMOVE_CGROUP = """trap '' HUP INT TERM; cat
for _ in $(seq 600); do find "$0" -depth -type d -delete && exit; sleep 0.1; done"""
# The shell stays as process 1, because a host cannot end until its orphans are reaped.
ENTER = """mount -t tmpfs -o mode=755 none /run; mount -o remount,bind,ro /
ip link add bridge0 up type bridge
"$@"; exit"""
# As at a terminal, exported variables last, and a block goes on after a command has failed. The failure still counts.
SHELL = """cd; [ ! -e ~/.exports ] || . ~/.exports
trap 'failed=$?' ERR
trap 'last=$?; export -p >~/.exports.$$; mv ~/.exports.$$ ~/.exports; exit ${failed:-$last}' EXIT
"""
_numbers = itertools.count()


def skip(reason: str) -> NoReturn:
    print("SKIPPED:", reason)
    sys.exit(0)


def isolate(*programs: str) -> None:
    """Returns only in the isolated copy of the test. `programs` are those that the test runs on hosts."""
    if "HOSTS_CGROUP" in os.environ:
        assert os.getppid() == 1, "HOSTS_CGROUP is set outside the test's namespaces"
        try:
            Host("probe", "10.0.0.254").destroy()
        except (OSError, HostError) as error:
            skip(f"hosts cannot boot here: {error}")
        return
    if os.environ.get("BOOT_HOSTS") != "1":
        skip("it boots hosts, which needs root and --config=hosts")
    needed = ("apt", "ip", "sudo", "systemctl", *programs)
    if missing := [name for name in needed if not shutil.which(name, path=PATH)]:
        skip(f"not installed: {' '.join(missing)}")
    mounts = [line.split() for line in pathlib.Path("/proc/mounts").read_text().splitlines()]
    roots = [place for _, place, kind, *_ in mounts if kind == "cgroup2" and os.access(place, os.W_OK)]
    if os.geteuid() != 0 or not roots:
        skip("hosts cannot boot here: they need root and a writable cgroup2")
    # Bazel kills whatever outlives this process, so even an interrupted test waits for the cgroup's removal.
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    cgroup = tempfile.mkdtemp(prefix="tidemark-hosts-", dir=roots[0])
    with subprocess.Popen(["sh", "-c", REMOVE_CGROUP, cgroup], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL, start_new_session=True):
        sys.exit(subprocess.call(
            ["setpriv", "--pdeathsig=KILL", "unshare", "--pid", "--kill-child", "--mount-proc", "--net",
             "sh", "-ec", ENTER, "-", sys.executable, "-B", *sys.argv],
            env={**os.environ, "HOSTS_CGROUP": cgroup, "TMPDIR": "/run", "PATH": PATH}, umask=0o022))


class HostError(Exception):
    """A host does not run."""


class Host:
    def __init__(self, name: str, address: str) -> None:
        self.name, self.address = name, address
        self._cgroups = os.environ["HOSTS_CGROUP"]
        self._folder = pathlib.Path(tempfile.mkdtemp(prefix=f"{name}-"))
        self._commands: list[subprocess.Popen[Any]] = []
        self.files = self._folder / "root"  # all but /usr and /run
        host_files.create(self._folder, name)
        self.boot()

    def boot(self) -> None:
        self._link = f"host{next(_numbers)}"
        log = self._folder / "boot.log"
        with log.open("w") as output:
            self._unshare = subprocess.Popen(
                ["sh", "-ec", 'mkdir "$0"; echo 0 >"$0/cgroup.procs"; exec "$@"', f"{self._cgroups}/{self._link}",
                 "unshare", "--kill-child", "--pid", "--mount", "--net", "--uts", "--ipc", "--cgroup",
                 "bash", BOOT, self.name, self.address, self._link],
                cwd=self._folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=output)
        assert self._unshare.stdout
        with self._unshare.stdout as said:
            if not (line := said.readline()):
                raise HostError(f"{self.name} does not boot: {log.read_text()}")
        self._pid = int(line)
        wait_for(lambda: self.succeeds("sudo systemctl start multi-user.target"), f"the boot of {self.name}")

    @property
    def runs(self) -> bool:
        return self._unshare.poll() is None

    def power_off(self) -> None:
        if self.runs:
            # The link goes first, because a machine without power closes no connections.
            subprocess.run(["ip", "link", "delete", self._link], check=True)
            os.kill(self._pid, signal.SIGKILL)
        for process in self._unshare, *self._commands:
            process.wait(TIMEOUT)

    def reboot(self) -> None:
        self.power_off()
        self.boot()

    def destroy(self) -> None:
        self.power_off()
        shutil.rmtree(self._folder)

    def start(self, text: str, /, **options: Any) -> subprocess.Popen[Any]:
        """Types the text in a new terminal, as a user with sudo. `options` are those of Popen."""
        if not self.runs:
            raise HostError(f"{self.name} is off")
        # Only a host has this program, so the text cannot run anywhere else.
        command = ["nsenter", "--all", f"--target={self._pid}", host_files.LOGIN, "bash", "-c", SHELL + text]
        options.setdefault("stdin", subprocess.DEVNULL)
        self._commands.append(subprocess.Popen(command, start_new_session=True, **options))
        return self._commands[-1]

    def attempt(self, text: str) -> tuple[int, str]:
        """Returns the exit status, and stdout with stderr."""
        process = self.start(text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        try:
            output = process.communicate(timeout=TIMEOUT)[0]
        except subprocess.TimeoutExpired as error:
            raise AssertionError(f"on {self.name}, this does not end:\n{text}\n{error.output!r}") from None
        return process.returncode, output

    def succeeds(self, text: str) -> bool:
        return self.attempt(text)[0] == 0

    def type(self, text: str, status: int = 0) -> str:
        actual, output = self.attempt(text)
        assert actual == status, f"on {self.name}, the status is {actual} and not {status}:\n{text}\n{output}"
        return output

    def type_and_edit(self, text: str, editor: str) -> str:
        """Types a text with `sudoedit`. `editor` is a script that makes the reader's changes to the file "$1"."""
        self.type(f"printf %s {shlex.quote(editor)} >/tmp/editor")
        return self.type(f"(export SUDO_EDITOR='sh /tmp/editor'\n{text}\n)")

    def copy(self, files: str, to: "Host") -> None:
        """Copies files to the other user's home, as scp would. `files` may have patterns."""
        with self.start(f"tar -c {files}", stdout=subprocess.PIPE) as sender:
            received = to.start("tar -x", stdin=sender.stdout).wait(TIMEOUT)
        assert sender.returncode == received == 0, f"cannot copy {files} from {self.name} to {to.name}"
