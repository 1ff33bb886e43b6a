"""The files of a new host: a Debian with the machine's programs, but without its services, users and secrets."""

import functools
import glob
import os
import pathlib
import stat
import subprocess
import uuid

USER, UID = "op", 1000
HOME = f"home/{USER}"
LOGIN = "/log-in-to-host"
# The kernel is shared, so not even a host's root may change the clock, modules or devices.
CONFINE = ("setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog,-audit_control,-audit_read,"
           "-wake_alarm,-mac_admin,-mac_override")
FOLDERS = ("usr", "proc", "sys", "dev", "run", "root", "tmp", HOME, "var/tmp", "var/backups", "var/log/apt",
           "var/log/nginx", "var/cache/apt", "var/lib/dpkg/updates", "var/lib/nginx", "var/lib/haproxy/dev",
           "etc/apt/apt.conf.d", "etc/apt/preferences.d", "etc/apt/sources.list.d", "etc/nginx/conf.d",
           "etc/systemd/system/multi-user.target.wants")
COPIED = ("/bin", "/sbin", "/lib", "/lib64", "/etc/alternatives", "/etc/ld.so.*", "/etc/login.defs", "/etc/os-release",
          "/etc/pam.d", "/etc/security", "/etc/nginx/nginx.conf", "/etc/nginx/mime.types", "/etc/haproxy",
          "/etc/prometheus", "/etc/default/prometheus")
HIDDEN_IN_USR = ("local", "sbin/policy-rc.d", "lib/systemd/system/*.wants", "lib/systemd/system-generators",
                 "bin/tidemark*", "share/tidemark", "lib/systemd/system/tidemark*")


def system_accounts(file: str) -> str:
    rows = [line.split(":") for line in pathlib.Path(file).read_text().splitlines()]
    return "".join(":".join(row) + "\n" for row in rows
                   if row[0] not in ("tidemark", USER) and not UID <= int(row[2]) < 65534)


@functools.cache
def package_database() -> dict[str, str]:
    """Lists only the packages on which Tidemark's package depends, which keeps apt quick."""
    fields = "".join(f"{name}: ${{{name}}}\n" for name in ("Package", "Status", "Version", "Provides"))
    listed = subprocess.check_output(["dpkg-query", "-Wf", fields + "Architecture: all\nMaintainer: -\nDescription: -\n\n",
                                      "libc6", "libssl3*", "passwd"], text=True)
    listed = listed.replace("Provides: \n", "")
    packages = {entry.split()[1]: entry + "\n\n" for entry in listed.split("\n\n") if "ok installed" in entry}
    return {"var/lib/dpkg/status": "".join(packages.values())} | {f"var/lib/dpkg/info/{name}.list": "" for name in packages}


def create(folder: pathlib.Path, name: str) -> None:
    """Fills `folder` with the host's `root`, and with `upper` and `work` for an overlay on /usr."""
    root = folder / "root"
    for path in FOLDERS:
        (root / path).mkdir(parents=True)
    subprocess.run(["cp", "-a", "--parents", *(path for pattern in COPIED for path in glob.glob(pattern)), root],
                   cwd="/", check=True)
    users = system_accounts("/etc/passwd") + f"{USER}:x:{UID}:{UID}::/{HOME}:/bin/bash\n"
    texts = package_database() | {
        "etc/passwd": users,
        "etc/shadow": "".join(line.split(":")[0] + ":*:::::::\n" for line in users.splitlines()),
        "etc/group": system_accounts("/etc/group") + f"{USER}:x:{UID}:\n",
        "etc/sudoers": f"Defaults secure_path=/usr/local/bin:/usr/sbin:/usr/bin\n{USER} ALL=(ALL) NOPASSWD: ALL\n",
        "etc/nsswitch.conf": "hosts: files\n",
        "etc/hosts": f"127.0.0.1 localhost\n127.0.1.1 {name}\n",
        "etc/machine-id": uuid.uuid4().hex + "\n",
        "etc/environment": "",
        "init": f"#!/bin/sh\nexec env -i container=test {CONFINE} /lib/systemd/systemd --unit=multi-user.target\n",
        LOGIN[1:]: f'#!/bin/sh\nexec {CONFINE} --reuid={USER} --regid={USER} --init-groups --reset-env "$@"\n',
    }
    for path, text in texts.items():
        (root / path).parent.mkdir(exist_ok=True)
        (root / path).write_text(text)
    for path, mode in ("tmp", 0o1777), ("var/tmp", 0o1777), (HOME, 0o700), ("init", 0o700), (LOGIN[1:], 0o700):
        (root / path).chmod(mode)
    os.chown(root / HOME, UID, UID)
    (root / "var/run").symlink_to("/run")
    journal = "systemd-journald.service"
    (root / "etc/systemd/system/multi-user.target.wants" / journal).symlink_to(f"/lib/systemd/system/{journal}")

    (folder / "work").mkdir()
    for pattern in HIDDEN_IN_USR:
        for path in glob.glob(pattern, root_dir="/usr"):
            whiteout = folder / "upper" / path
            whiteout.parent.mkdir(parents=True, exist_ok=True)
            os.mknod(whiteout, stat.S_IFCHR)
