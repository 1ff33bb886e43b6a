#!/usr/bin/env python3
"""Loads the image into podman as an unprivileged user, and runs the command line of docs/install.md.

The test has its own network, mounts and processes. Only root can give that user a range of user ids there.
The containers share the test's network, because publishing a port needs /dev/net/tun, which that user may not have.
"""
import json
import os
import pathlib
import pty
import re
import shlex
import shutil
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
from loopback import TIMEOUT, wait_for

TOP = pathlib.Path.cwd()
NODE = os.environ.get("NODE", TOP / "node/node")
CLIENT = os.environ.get("CLIENT", TOP / "client_cli/client_cli")
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
UNSHARE = ["unshare", "--net", "--mount", "--ipc", "--pid", "--fork", "--mount-proc", "--kill-child"]
NOBODY = 65534
HOME = pathlib.Path("/run/home")  # the user may not be able to reach Bazel's folders
CONFIGURATION = f"""
[containers]
netns = "host"
log_driver = "k8s-file"
default_sysctls = []
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
image_copy_tmp_dir = "{HOME}"
"""
RESTRICTED = "--pull=never", "--read-only", "--read-only-tmpfs=false", "--cap-drop=all", "--security-opt=no-new-privileges"


def call(*command, check=True, variables=None, stdin=subprocess.DEVNULL, **options):
    done = subprocess.run(command, env={"PATH": PATH, **(variables or {})}, text=True, capture_output=True, check=False,
                          stdin=stdin, timeout=3 * TIMEOUT, **options)
    assert not check or done.returncode == 0, done
    return done


def podman(*words, check=True, **options):
    variables = {"HOME": HOME, "XDG_RUNTIME_DIR": HOME, "CONTAINERS_CONF": HOME / "containers.conf"}
    return call("podman", "--storage-driver=vfs", *words, check=check, variables=variables, cwd=HOME, user=NOBODY,
                group=NOBODY, extra_groups=[], **options)


def setUpModule():
    assert os.getpid() == 1, "the mounts below are only for namespaces of our own"
    call("ip", "link", "set", "lo", "up")
    for folder in "/run", "/dev/shm":
        call("mount", "-t", "tmpfs", "tmpfs", folder)
    os.umask(0o022)
    HOME.mkdir()
    os.chown(HOME, NOBODY, NOBODY)
    (HOME / "containers.conf").write_text(CONFIGURATION)
    (HOME / "ids").write_text("nobody:2000000:65536\n")
    for file in "/etc/subuid", "/etc/subgid":
        call("mount", "--bind", HOME / "ids", file)
    archive = call(sys.executable, "-B", TOP / "packaging/image.py", "archive", NODE, CLIENT, HOME).stdout.strip()
    podman("load", "-i", archive)


class Image(unittest.TestCase):
    def wait_until_healthy(self):
        def healthy():
            if podman("healthcheck", "run", "tidemark", check=False).returncode == 0:
                return True
            self.assertTrue(podman("ps", "--quiet").stdout, podman("logs", "tidemark"))

        wait_for(healthy, "the health check")

    def test_the_development_store_runs_without_root_and_keeps_its_data(self):
        page = (TOP / "docs/install.md").read_text().replace("\\\n", "")
        line, use = (re.search(rf"^docker {verb} (.*)", page, re.MULTILINE)[1] for verb in ("run", "exec"))
        self.assertEqual(re.findall(r"-p (\S+)", line), ["127.0.0.1:7410:7410", "127.0.0.1:7411:7411"])
        run = ["run", *RESTRICTED, *shlex.split(re.sub(r"-p \S+", "", line))]
        self.addCleanup(podman, "rm", "--force", "--ignore", "tidemark")
        podman(*run)
        self.wait_until_healthy()
        (container,) = json.loads(podman("container", "inspect", "tidemark").stdout)
        status = pathlib.Path(f"/proc/{container['State']['Pid']}/status").read_text()
        self.assertRegex(status, r"\nUid:\t2065531\t")  # 65532 in the container
        podman("exec", *shlex.split(use))
        # Like a published port, this address does not reach a node that listens only on 127.0.0.1.
        for host in "localhost", "tidemark":
            self.assertEqual(call("curl", "-fsS", "-H", f"Host: {host}:7410", "127.0.0.2:7410/v1/keys/x").stdout.strip(), '"new"')

        podman("stop", f"--time={int(TIMEOUT)}", "tidemark")
        self.assertEqual(podman("wait", "tidemark").stdout, "0\n")
        podman("rm", "tidemark")
        podman(*run)
        self.wait_until_healthy()
        self.assertEqual(call(CLIENT, "--connect", "127.0.0.2", "get", "x").stdout, '"new"\n')

    def test_the_prompt_edits_lines_and_takes_any_character(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, "write x grüe\x1b[Dß\nget x\nexit\n".encode())
        shown = podman("run", "--rm", "-it", *RESTRICTED, "--tmpfs=/tmp", "--entrypoint=tidemark", "tidemark", "--nodes=1",
                       stdin=theirs).stdout
        self.assertIn('"grüße"', shown)
        self.assertNotIn("termcap", shown)

    def test_the_probe_fails_without_a_node(self):
        self.assertEqual(podman("run", "--rm", *RESTRICTED, "tidemark", "probe", check=False).returncode, 1)

    def test_any_user_can_load_openssl_and_write_to_the_volume(self):
        version = call(NODE, "--version").stdout.split()[-1]
        podman("run", "--rm", *RESTRICTED, "--user=1234:1234", "-v", "keys:/var/lib/tidemark", f"tidemark:{version}",
               "certs", "certs", "n1=localhost")
        volume = pathlib.Path(podman("volume", "inspect", "--format={{.Mountpoint}}", "keys").stdout.strip())
        self.assertIn("BEGIN CERTIFICATE", (volume / "certs/n1.pem").read_text())


if __name__ == "__main__":
    if sys.argv[1:2] == ["--in-namespaces"]:
        del sys.argv[1]
        unittest.main()
    elif missing := [name for name in ("podman", "runc", "newuidmap", "ip", "unshare", "curl") if not shutil.which(name, path=PATH)]:
        print("SKIPPED: not installed (tools/setup --containers):", *missing)
    elif os.geteuid() != 0:
        print("SKIPPED: only root can give the test's user a range of user ids")
    elif refusal := call(*UNSHARE, "setpriv", f"--reuid={NOBODY}", "unshare", "--user", "true", check=False).stderr:
        print("SKIPPED: this machine allows no namespaces:", refusal)
    elif re.search(r"RUNPATH|lib[at]san", call("readelf", "--dynamic", NODE).stdout):
        print("SKIPPED: there is no image of programs that use conda-forge's libraries or a sanitizer")
    else:
        os.execvp("unshare", [*UNSHARE, sys.executable, __file__, "--in-namespaces", *sys.argv[1:]])
