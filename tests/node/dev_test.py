"""Runs `serve --dev` as its users do, and gives it directories, ports and flags that it must refuse."""
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import unittest

import loopback
from loopback import TIMEOUT, Stack, wait_for
from rig.programs import CLIENT, ENVIRONMENT, NODE
from rig.web import ask

EXAMPLE = pathlib.Path("client/example").absolute()
FREE_PORTS = {f"TIDEMARK_{port}_LISTEN": "127.0.0.1:0" for port in ("CLIENT", "PEER", "HTTP")}
# Runs its arguments with a loopback interface of their own, on which the default ports are free.
ISOLATED = ["unshare", "-rn", sys.executable, "-c", """import fcntl, os, socket, struct, sys
fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
os.execvp(sys.argv[1], sys.argv[1:])"""]


def http(url, value=None, session=None):
    status, body, headers = ask(url, "PUT" if value else "GET", value, {"Tidemark-Session": session} if session else {})
    assert status == 200, (status, body)
    return json.loads(body), headers


def runs(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def contents(folder):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in [folder, *folder.rglob("*")]}


class Dev(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.dir = self.stack.dir.resolve() / "cwd"
        self.dir.mkdir()
        self.log = self.stack.dir / "log"

    def start(self, *flags, command=(NODE,), variables=FREE_PORTS):
        """Returns when it has said how to connect, and keeps what it has said."""
        with self.log.open("a") as log:
            process = self.stack.enter_context(subprocess.Popen(
                [*command, "serve", "--dev", *flags], cwd=self.dir, env={**ENVIRONMENT, **variables}, text=True,
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, start_new_session=True))
        self.stack.callback(process.kill)
        self.said = ""
        while "curl" not in self.said:
            self.said += process.stdout.readline() or self.fail(self.log.read_text())
        rows = re.findall(r"^  n\d +(\S+) +(\S+) +(\d+)$", self.said, re.MULTILINE)
        self.clients, self.urls, self.pids = [row[0] for row in rows], [row[1] for row in rows], [int(row[2]) for row in rows]
        return process

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), 0)

    def refused(self, status, text, *flags, dev=("--dev",), cwd=None, **variables):
        done = subprocess.run([NODE, "serve", *dev, *map(str, flags)], cwd=cwd or self.dir, capture_output=True, text=True,
                              env={**ENVIRONMENT, **FREE_PORTS, **variables}, timeout=TIMEOUT, check=False)
        self.assertIn(text, done.stderr)
        self.assertEqual((done.returncode, done.stdout), (status, ""))

    def test_replicas_run_beside_the_node_and_git_ignores_the_data(self):
        process = self.start("--replicas", "1", "--lazy-replicas", "1")
        plain, lazy = re.findall(r"^  r\d +\S+ +(\S+)", self.said, re.MULTILINE)
        wait_for(lambda: self.log.read_text().count("has loaded") == 2)
        old = http(f"{lazy}/v1/keys/x", b"1")[1]["Tidemark-Session"]
        self.assertEqual(http(f"{lazy}/v1/keys/x", session=old)[0], 1)
        new = http(f"{plain}/v1/keys/x", b"2")[1]["Tidemark-Session"]
        self.assertEqual([http(f"{lazy}/v1/keys/x", session=token)[0] for token in (old, new)], [1, 2])
        self.assertEqual((self.dir / "tidemark-dev/.gitignore").read_text(), "*\n")
        self.stop(process)

    def test_the_staleness_bound_of_the_nodes_does_not_make_a_lazy_replica_fresh(self):
        self.start("--in-memory", "--replicas=1", "--lazy-replicas=1", "--http-max-staleness-ms=0")
        plain, lazy = re.findall(r"^  r\d +\S+ +(\S+)", self.said, re.MULTILINE)
        wait_for(lambda: self.log.read_text().count("has loaded") == 2)
        old = http(f"{lazy}/v1/keys/x", b"1")[1]["Tidemark-Session"]
        self.assertEqual(http(f"{lazy}/v1/keys/x", session=old)[0], 1)
        http(f"{lazy}/v1/keys/x", b"2")
        self.assertEqual([http(f"{url}/v1/keys/x", session=old)[0] for url in (plain, lazy)], [2, 1])

    def test_replicas_of_a_new_cluster_start_without_a_warning(self):
        self.start("--nodes=3", "--replicas=2", "--lazy-replicas=1")
        wait_for(lambda: self.log.read_text().count("has loaded") >= 3)
        self.assertNotIn("does not feed", self.log.read_text())

    def test_replicas_get_the_flags_that_were_given_from_any_source_and_no_defaults(self):
        (self.dir / "config").write_text('max-connections = 77\n')
        self.start("--in-memory", "--replicas=1", "--lazy-replicas=1", "--config=config", "--stale-if-error-ms=1h",
                   variables={**FREE_PORTS, "TIDEMARK_LOG_FORMAT": "json"})
        wait_for(lambda: self.log.read_text().count("has loaded") == 2)
        self.assertEqual({line[0] for line in self.log.read_text().splitlines()}, {"{"})
        urls = re.findall(r"^  r\d +\S+ +(\S+)", self.said, re.MULTILINE)
        for url in urls:
            self.assertIn("tidemark_max_connections 77\n", ask(f"{url}/metrics")[1])
            wait_for(lambda url=url: ask(f"{url}/readyz")[0] == 200)
        os.kill(self.pids[0], signal.SIGKILL)
        wait_for(lambda: "Tidemark-Stale" in ask(f"{urls[0]}/readyz")[2])
        self.assertEqual(ask(f"{urls[0]}/readyz")[0], 200)

    def test_replicas_accept_each_tuning_flag_that_they_share_with_the_nodes(self):
        def defaults(command):
            text = subprocess.check_output([NODE, command, "--print-config"], text=True, env=ENVIRONMENT)
            return dict(re.findall(r'^(?:# )?([a-z-]+) = "?([^"\s]*)', text, re.MULTILINE))

        values = {"log-level": "info", "log-format": "text", "stale-if-error-ms": "any", "max-connections": "99",
                  "http-hosts": "example", "insecure-network": "false", "request-timeout-ms": "2s", "memory-guard": "1GiB"}
        of_nodes = defaults("serve") | values
        shared = [name for name in defaults("replica") if of_nodes.get(name) and not name.endswith("-listen")]
        self.start("--in-memory", "--replicas=1", *(f"--{name}={of_nodes[name]}" for name in shared))
        wait_for(lambda: "has loaded" in self.log.read_text())

    def test_it_starts_afresh_in_its_own_emptied_directory(self):
        self.stop(self.start("--nodes=3", "--data-dir=data"))
        subprocess.run("rm -r data/*", shell=True, cwd=self.dir, check=True)
        self.start("--data-dir=data")
        self.assertEqual(len(self.pids), 1)

    def test_the_data_stays_in_the_stated_directory_and_other_ports_do_no_harm(self):
        for flags, name in ([], "tidemark-dev"), (["--nodes=3"], "tidemark-dev-3"):
            process = self.start(*flags)
            self.assertIn(f"The data stays in {self.dir / name}\n", self.said)
            http(f"{self.urls[0]}/v1/keys/x", json.dumps(name).encode())
            self.stop(process)
            process = self.start("--data-dir", name)
            self.assertEqual([http(f"{url}/v1/keys/x")[0] for url in self.urls], [name] * (3 if flags else 1))
            self.stop(process)
            subprocess.run([NODE, "check", self.dir / name], capture_output=True, check=True)

    def test_three_nodes_are_a_leader_and_two_followers_and_one_may_fail(self):
        process = self.start("--nodes=3", "--in-memory")
        session = http(f"{self.urls[0]}/v1/keys/x", b"1")[1]["Tidemark-Session"]
        self.assertEqual([http(f"{url}/v1/keys/x", session=session)[0] for url in self.urls], [1, 1, 1])
        wait_for(lambda: sorted(http(f"{url}/v1/status")[0]["role"] for url in self.urls) == ["follower", "follower", "leader"])
        os.kill(self.pids[0], signal.SIGKILL)
        wait_for(lambda: "n1 was killed by signal 9. The other nodes go on" in self.log.read_text())
        self.assertEqual(http(f"{self.urls[2]}/v1/keys/x")[0], 1)
        self.stop(process)
        self.assertEqual(os.listdir(self.dir), [])

    def test_a_write_of_the_cpp_library_is_read_at_another_node_and_survives_a_crash_of_all_nodes(self):
        process = self.start("--nodes", "3")
        session, value = subprocess.check_output([EXAMPLE, *self.clients[:2]], text=True, timeout=TIMEOUT).splitlines()
        self.assertEqual(value, '"hello"')
        os.killpg(process.pid, signal.SIGKILL)
        wait_for(lambda: not any(map(runs, [process.pid, *self.pids])), "the end of the nodes")
        self.start("--nodes", "3")
        for url in self.urls:
            self.assertEqual(http(f"{url}/v1/keys/greeting", session=session.removeprefix("session "))[0], "hello")

    def test_ctrl_c_stops_all_nodes_even_a_paused_one(self):
        process = self.start("--nodes=3")
        os.kill(self.pids[1], signal.SIGSTOP)
        os.killpg(process.pid, signal.SIGINT)
        self.assertEqual(process.wait(TIMEOUT), 0)
        self.assertEqual(sorted(re.findall(r"(n\d) has stopped", self.log.read_text())), ["n1", "n2", "n3"])

    def test_the_nodes_end_with_a_parent_that_is_killed(self):
        process = self.start("--nodes=3")
        http(f"{self.urls[0]}/v1/keys/x", b"1")
        former = self.pids
        process.kill()
        process.wait()
        self.start("--nodes=3")
        self.assertEqual(http(f"{self.urls[1]}/v1/keys/x")[0], 1)
        wait_for(lambda: not any(map(runs, former)))

    def test_if_a_node_cannot_start_all_end_with_its_status(self):
        self.stop(self.start("--nodes=3"))
        (self.dir / "tidemark-dev-3/n2/identity").write_text("damaged")
        self.refused(3, "n2 cannot start", "--nodes=3")

    def test_a_second_one_names_the_process_that_has_the_directory_or_the_port(self):
        process = self.start("--nodes=3")
        self.refused(3, f"{self.dir}/tidemark-dev-3 is in use by process {process.pid} (node)", "--nodes=3")
        for flag, address in ("--client-listen", self.clients[0]), ("--http-listen", self.urls[2].removeprefix("http://")):
            self.refused(9, f"{address} is in use by process {process.pid} (node)", flag, address)
        with socket.create_server(("127.0.0.1", 0)) as taken:
            self.refused(9, f"in use by process {os.getpid()} ", f"--peer-listen=localhost:{taken.getsockname()[1]}")
        self.assertEqual(os.listdir(self.dir), ["tidemark-dev-3"])

    def test_it_leaves_the_directory_of_a_real_cluster_alone(self):
        real, node = self.dir / "real", loopback.Node(self.stack, "n1")
        node.start("--cluster", loopback.members([node]), "--bootstrap", "--data-dir", real, program=[NODE])
        self.assertEqual(node.ask(type="write", key="x", value=1)["type"], "write_ok")
        node.kill()
        (self.dir / "config").write_text('data-dir = "real"\n')
        (self.dir / "tidemark-dev").symlink_to(real)
        before = contents(self.dir)
        for flags in [], ["--config=config"], *(["--data-dir", path] for path in ("real", "real/n1", "missing/../real")):
            self.refused(3, "has the data of a real cluster", *flags)
        self.refused(3, "has the data of a real cluster", TIDEMARK_DATA_DIR=str(real), TIDEMARK_DEV="true", dev=())
        self.refused(3, "has the data of another cluster", cwd=real)
        self.refused(3, "has the data of another cluster", "--data-dir=real/n1/a/b")
        self.refused(3, "is not empty", "--data-dir=.")
        self.assertEqual(contents(self.dir), before)

    def test_its_directory_is_neither_for_a_real_node_nor_for_another_size(self):
        self.stop(self.start("--data-dir=data"))
        before = contents(self.dir)
        self.refused(2, "was created by --dev", "--data-dir=data", "--id=n1", "--cluster=n1=127.0.0.1:0", dev=())
        self.refused(3, "was created with --nodes 1: for --nodes 3, name another --data-dir", "--data-dir=data", "--nodes=3")
        self.assertEqual(contents(self.dir), before)

    def test_it_refuses_addresses_that_other_machines_can_reach(self):
        for flag in "--client-listen", "--peer-listen", "--http-listen":
            for address in "0.0.0.0", "0:7000", "[::]", "192.0.2.1", "db.example":
                self.refused(2, f"{flag} {address} is no loopback address", flag, address)
        self.refused(2, "is no loopback address", "--peer-listen=0.0.0.0", "--insecure-network")
        self.refused(2, "is no loopback address", TIDEMARK_HTTP_LISTEN="0.0.0.0")
        self.assertEqual(os.listdir(self.dir), [])

    def test_with_insecure_network_it_listens_where_a_container_publishes_its_ports(self):
        if subprocess.run([*ISOLATED, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("this user may not create namespaces")
        process = self.start("--insecure-network", "--client-listen=0.0.0.0", "--http-listen=0.0.0.0", "--replicas=1",
                             command=[*ISOLATED, NODE], variables={})
        self.assertIn("other machines may reach it", self.said)
        self.assertEqual(self.urls, ["http://127.0.0.1:7410"])
        sockets = pathlib.Path(f"/proc/{process.pid}/net/tcp").read_text()
        self.assertCountEqual([int(port, 16) for port in re.findall(r": 0{8}:(\w+)", sockets)], [7410, 7411, 7420, 7421])
        self.stop(process)

    def test_wrong_flags_leave_nothing_behind(self):
        config = self.stack.dir / "config"
        config.write_text('join = "0000abcd"\n')
        self.refused(2, f"--join is for a node of a real cluster, not for --dev: remove it from {config}", "--config", config)
        self.refused(2, "remove it from the environment (TIDEMARK_CLUSTER)", TIDEMARK_CLUSTER="n1=127.0.0.1")
        self.refused(2, "--advertise-client is for a node of a real cluster", "--advertise-client=192.0.2.1")
        self.refused(2, "--heartbeat-ms must be smaller", "--heartbeat-ms=999")
        self.refused(2, "contradict", "--in-memory", "--data-dir=data")
        self.refused(2, "--data-dir is empty", "--data-dir", "")
        self.refused(2, "--nodes", "--nodes=0")
        address = f"127.0.0.1:{self.stack.port()}"
        self.refused(2, "would be used twice", "--client-listen", address, "--http-listen", address)
        self.refused(2, "--nodes is only for --dev", "--nodes=3", dev=())
        self.refused(2, "serve --dev`, which needs no other flag", dev=())
        self.refused(2, "--cluster is missing", "--id=n1", dev=(), TIDEMARK_NODES="http://a,http://b")
        self.assertEqual(os.listdir(self.dir), [])

    def test_the_tutorial_with_the_default_ports(self):
        if not shutil.which("nsenter") or subprocess.run([*ISOLATED, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("SKIPPED: no network namespace")
        programs = self.stack.dir / "bin"
        programs.mkdir()
        (programs / "tidemark").symlink_to(CLIENT)
        (programs / "tidemark-node").symlink_to(NODE)
        path = {"PATH": f"{programs}:{os.environ['PATH']}", "no_proxy": "*"}
        typed, shown = re.search(r"```text\n\$ tidemark-node serve --dev(.*)\n…\n((?s:.*?))```", pathlib.Path("docs/tutorial.md").read_text()).groups()
        process = self.start(*typed.split(), command=[*ISOLATED, "tidemark-node"], variables=path)
        self.assertRegex(self.said, ".*".join(map(re.escape, shown.split("…"))))
        inside = ["nsenter", f"--target={process.pid}", "--user", "--net", "--preserve-credentials"]
        done = subprocess.run([*inside, "sh", "-ec", self.said.rpartition(":\n")[2]], env={**ENVIRONMENT, **path},
                              capture_output=True, text=True, timeout=TIMEOUT, check=True)
        self.assertEqual(done.stdout.split()[-1], '"hello"')


if __name__ == "__main__":
    unittest.main()
