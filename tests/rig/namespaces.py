"""Runs a test in Linux namespaces of its own, where it is root and can change nothing of the machine."""

import fcntl
import os
import shutil
import socket
import struct
import subprocess
import sys
from collections.abc import Sequence

UNSHARE = ["unshare", "--user", "--map-root-user"]
# With these flags, all processes end with the test.
PROCESSES = "--pid", "--fork", "--kill-child"
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def enter(*flags: str, programs: Sequence[str] = ()) -> None:
    """Starts the test again with a network of its own, and with these further flags of unshare. Returns only there.

    The test is skipped if that is not allowed, or if one of the programs is missing.
    """
    if sys.argv[-1] == "--inside":
        sys.argv.pop()
        with socket.socket() as any_socket:
            fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
        return
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    unshare = [*UNSHARE, "--net", *flags]
    if missing := [name for name in ("unshare", *programs) if not shutil.which(name)]:
        print(f"SKIPPED: there is no `{missing[0]}` here")
    elif subprocess.run([*unshare, "true"], check=False).returncode != 0:
        print("SKIPPED: this user may not create namespaces")
    else:
        os.execvp("unshare", [*unshare, sys.executable, "-B", *sys.argv, "--inside"])
    sys.exit()
