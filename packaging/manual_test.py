#!/usr/bin/env python3
"""Runs the blocks of docs/install.md, monitor.md and growing.md, and the service's recipes in members.md, upgrading.md and backup.md.

Folders and loopback addresses are the machines. The package, its postinst, its unit's command and the programs are real.
sudo, apt, systemctl and the user tidemark have stand-ins, and tools/package is given the programs that Bazel has built.
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import string
import subprocess
import tempfile
import unittest

from loopback import TIMEOUT, wait_for
from rig import pages
from rig.watched import own_address
from rig.web import ask

TOP = pathlib.Path.cwd()
PATH = "/usr/sbin:/usr/bin:/bin"
STAND_INS = r"""
set -euo pipefail
sudo() { if [ "$1 ${2-}" = '-u tidemark' ]; then shift 2; fi; "$@"; }
getent() { true; }
apt() {
  [ "$1" = install ] && dpkg-deb --extract "$2" "$ROOT" && mkdir -p "$ROOT/run"
  (source <(dpkg-deb --info "$2" postinst | sed -E "s# /(var|run)/# $ROOT/\1/#g") configure)
}
install() {
  local words=()
  while [ $# -gt 0 ]; do
    case "$1 ${2-}" in
      '-o tidemark') words+=(-o "$(id -u)"); shift ;;
      '-g tidemark') words+=(-g "$(id -g)"); shift ;;
      *) words+=("$1") ;;
    esac
    shift
  done
  command install "${words[@]}"
}
systemctl() {
  [[ $* != 'enable --now '*.timer ]] || { [ -f "$ROOT/usr/lib/systemd/system/$3" ]; return; }
  [[ $* =~ ^(enable\ --now|start|restart)\ (tidemark(-replica|-backup)?)$ ]] && echo "<start>${BASH_REMATCH[3]}" && read -r
}
tidemark() { [ "$*" != health ] || set -- --timeout-ms 30000 health; command tidemark "$@"; } # for a busy machine
tools/package() { "$TOP/tools/package" --programs "$TOP" "$@"; }
"""


def blocks(page):
    """Returns the language and the text of each block that has a language."""
    return [(language, text) for language, text in pages.blocks(f"docs/{page}") if language]


class Manual(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("n1", dir=os.environ.get("TEST_TMPDIR"))))
        self.network = own_address().rpartition(".")[0]
        self.exports = ""
        self.processes = []
        self.services = {}

    def at(self, machine, text):
        """Returns the text with the addresses of this test, and the paths of the machine."""
        text = re.sub(r"(?<![\w.])/(etc|usr|run|var)/", lambda found: f"{self.dir}/{machine}{found[0]}", text)
        return self.with_addresses(text)

    def with_addresses(self, text):
        return text.replace("127.0.0.1", "10.0.0.100").replace("10.0.0.", self.network + ".")

    def start(self, *command, **variables):
        process = subprocess.Popen(command, cwd=self.dir, env={"PATH": PATH, **variables})
        self.processes.append(process)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def stop_service(self, machine):
        if process := self.services.pop(machine, None):
            process.terminate()
            self.assertEqual(process.wait(), 0)

    def start_service(self, machine, suffix=""):
        self.stop_service(machine)
        root = self.dir / machine
        # Paths are replaced only now, because the manual's sed would also change an "n1" in the test's folder.
        for config in root.glob("etc/tidemark/*.toml"):
            config.write_text(re.sub(r'"(?=/(etc|var/lib)/tidemark)', f'"{root}', config.read_text()))
        unit = dict(re.findall(r"^(\w+)=(.*)", self.at(machine, (root / f"usr/lib/systemd/system/tidemark{suffix}.service").read_text()), re.MULTILINE))
        file = pathlib.Path(unit.get("EnvironmentFile", os.devnull).lstrip("-"))
        lines = unit.get("Environment", "").split() + (file.read_text().splitlines() if file.exists() else [])
        variables = dict(line.split("=") for line in lines if line and not line.startswith("#"))
        (root / "var/lib" / unit.get("StateDirectory", "")).mkdir(parents=True, exist_ok=True)
        if unit["Type"] == "oneshot":
            command = [string.Template(word).substitute(variables) for word in shlex.split(unit["ExecStart"])]
            self.assertEqual(self.start(*command, **variables).wait(), 0)
            return
        self.assertEqual(unit["Type"], "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind("")
            systemd.settimeout(TIMEOUT)
            variables["NOTIFY_SOCKET"] = "@" + systemd.getsockname()[1:].decode()
            self.services[machine] = self.start(*shlex.split(unit["ExecStart"]), **variables)
            self.assertEqual(systemd.recv(100), b"READY=1")

    def type(self, machine, block, status=0):
        root = self.dir / machine
        environment = {"PATH": f"{root}/usr/bin:{PATH}", "ROOT": root, "TOP": TOP, "TMPDIR": self.dir, "LANG": "C.UTF-8"}
        script = STAND_INS + self.at(machine, self.exports + block)
        self.exports += "".join(re.findall(r"^export .*\n", block, re.MULTILINE))
        said = ""
        with subprocess.Popen(["bash", "-c", script], cwd=self.dir, env=environment, text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as shell:
            for line in shell.stdout:
                said += line
                if line.startswith("<start>"):
                    self.start_service(machine, line.removeprefix("<start>").strip())
                    print(file=shell.stdin, flush=True)
        self.assertEqual(shell.returncode, status, block + said)
        return said

    def add_a_fourth_node(self, install):
        certificates, start, add = (text for language, text in blocks("members.md") if language == "sh")
        self.type("own", certificates)
        self.type("n4", install)
        example = self.dir / "n4/usr/share/tidemark/tidemark.toml"
        example.write_text(self.with_addresses(example.read_text()))
        self.type("n4", start)
        self.assertRegex(self.type("own", add), r"(?s)n4 +voter +ready.*\nhealthy")
        self.assertEqual(self.type("own", "tidemark --connect 10.0.0.4 get x"), '"new"\n')

    def add_replicas(self, install):
        first, use, token, sidecar, write, certificate, service, tier, flags = (text for _, text in blocks("growing.md"))
        exports, self.exports = self.exports, ""

        def run(command):
            """Returns when the process is ready. `command` is one that stays in the foreground."""
            words = shlex.split(self.at("own", command.replace("\\\n", "")))
            process = self.start(self.dir / "own/usr/bin" / words[0], *words[1:], TIDEMARK_CLIENT_LISTEN=self.at("own", "127.0.0.1"))
            address = words[words.index("--http-listen") + 1]
            url = f"http://{address}{'' if ':' in address else ':7410'}"
            wait_for(lambda: process.poll() is not None or ask(url + "/readyz")[0] == 200)
            self.assertIsNone(process.poll(), command)
            return process, url

        def from_copy(url):
            status, body, headers = ask(url + "/v1/keys/flags/beta", headers={"Tidemark-Session": "new"})
            return (status, body.strip()) == (200, "true") and headers["Tidemark-Served-By"].startswith(socket.gethostname())

        node, _ = run("tidemark-node serve --id n1 --cluster n1=127.0.0.1 --bootstrap --in-memory " +
                      " ".join(f"--{port}-listen 127.0.0.1" for port in ("client", "peer", "http")))
        replica, _ = run(first)
        self.assertEqual(self.type("own", use), '"dark"\n')
        for process in replica, node:
            process.terminate()
            self.assertEqual(process.wait(), 0)

        self.type("own", token)
        for machine in "n1", "n2", "n3":
            self.type(machine, "sudo install -m 640 -g tidemark -t /etc/tidemark tokens")
        urls = [run(sidecar)[1]]
        self.assertIn("commit_index", self.type("own", write))
        self.type("own", certificate)
        self.type("r1", install)
        example = self.dir / "r1/usr/share/tidemark/replica.toml"
        example.write_text(self.with_addresses(example.read_text()))
        self.type("r1", service)
        wait_for(lambda: "ready" in self.type("own", "curl -s --cacert certs/client-ca.pem https://10.0.0.21:7410/readyz").split('"'))
        urls += [run(tier)[1], run(flags)[1]]
        for url in urls:
            wait_for(lambda url=url: from_copy(url))
        self.exports = exports
        self.assertEqual(self.type("own", "tidemark --connect 10.0.0.21 get x"), '"new"\n')

    def upgrade(self):
        (recipe,) = (text for language, text in blocks("upgrading.md") if language == "sh")
        (self.dir / "dist/tidemark_0.0.1_all.deb").touch()  # left from an earlier release
        self.stop_service("n4")
        before = self.services["n1"]
        self.assertIn("degraded", self.type("n1", recipe, status=1))
        self.assertIsNone(before.poll())
        self.assertTrue(os.readlink(f"/proc/{before.pid}/exe").endswith("(deleted)"))
        self.start_service("n4")
        wait_for(lambda: "healthy" in self.type("own", "tidemark health || true"))

        for machine in "n1", "n2", "n3", "n4":
            self.assertRegex(self.type(machine, recipe), r"(?s)<start>.*\nhealthy[^\n]*\n\Z")
            self.assertEqual(os.readlink(f"/proc/{self.services[machine].pid}/exe"),
                             str((self.dir / machine / "usr/bin/tidemark-node").resolve()))
        self.assertEqual(self.type("own", "tidemark get x"), '"new"\n')
        (self.dir / "dist/tidemark_0.0.1_all.deb").unlink()

    def schedule_backups(self, schedule):
        example = self.dir / "own/usr/share/tidemark/backup.env"
        example.write_text(self.at("own", example.read_text()).replace("#BACKUP_KEEP=7", "BACKUP_KEEP=1"))
        folder = self.dir / "own/var/lib/tidemark-backup"
        self.type("own", schedule)
        (first,) = folder.glob("*.backup")
        self.type("own", "tidemark write y 1 && sudo systemctl start tidemark-backup")
        (second,) = folder.glob("*.backup")
        self.assertNotEqual(first, second)
        self.assertIn("tidemark_backup_last_success_timestamp_seconds", (folder / "backup.prom").read_text())

    def test_install_monitor_grow_upgrade_and_restore(self):
        build, install, credentials, configure, use, schedule, _for_image_test = (text for _, text in blocks("install.md"))
        self.type("own", build)
        for machine in "own", "n1", "n2", "n3":
            self.assertIn("ok at index", self.type(machine, install))
        self.type("own", credentials)

        def on_each_machine(prefix, block):
            for number in "123":
                example = self.dir / f"{prefix}{number}/usr/share/tidemark/tidemark.toml"
                example.write_text(self.with_addresses(example.read_text()))
                self.type(prefix + number, block.replace("id=n1", f"id=n{number}").replace("address=10.0.0.1", f"address=10.0.0.{number}"))

        on_each_machine("n", configure)
        self.assertIn("new", self.type("own", use))

        def succeeds(command):
            with contextlib.suppress(AssertionError):
                return self.type("own", command)

        health, haproxy, prometheus, metrics = (text for _, text in blocks("monitor.md"))
        wait_for(lambda: succeeds(health))  # a node may be late on a busy machine
        (self.dir / "haproxy.cfg").write_text(self.at("own", haproxy))
        (self.dir / "prometheus.yml").write_text(self.at("own", prometheus))
        self.type("own", metrics)
        self.start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=warn",
                   f"--web.listen-address={self.network}.9:9090")
        self.start("haproxy", "-db", "-f", "haproxy.cfg")
        through_haproxy = "curl -fsS --cacert certs/client-ca.pem" + " -H Connection:close https://10.0.0.9:7410/readyz" * 3
        wait_for(lambda: len(set((succeeds(through_haproxy) or "").splitlines())) == 3)

        def keys():
            status, body, _ = ask(f"http://{self.network}.9:9090/api/v1/query?query=tidemark_keys")
            return [series["value"][1] for series in json.loads(body)["data"]["result"]] if status == 200 else []

        wait_for(lambda: keys() == ["1", "1", "1"])

        self.add_replicas(install)
        self.add_a_fourth_node(install)
        self.upgrade()
        self.schedule_backups(schedule)

        self.type("own", "tidemark backup tidemark.backup")
        for process in self.processes:
            process.kill()
            process.wait()
        for machine in "fresh1", "fresh2", "fresh3":
            self.type(machine, "apt install ./dist/tidemark_*.deb")
        (restore,) = (text for _, text in blocks("backup.md") if "systemctl" in text)
        on_each_machine("fresh", "".join(configure.splitlines(keepends=True)[:-3]) + restore)
        self.assertEqual(self.type("own", "tidemark get x"), '"new"\n')


if __name__ == "__main__":
    if missing := [name for name in ("dpkg-deb", "curl", "haproxy", "prometheus") if not shutil.which(name, path=PATH)]:
        print("SKIPPED: not installed:", *missing)
    else:
        unittest.main()
