"""Replaces every node and the CA while clients keep running. The clients know the cluster only by one DNS name.

Runs in its own Linux namespaces, with only a loopback interface and a private /etc/hosts. Skipped if the system does
not allow such namespaces.
"""
import concurrent.futures
import os
import signal
import subprocess
import sys
import threading
import unittest
from pathlib import Path

from languages import runnable
from loopback import NODE, Node, Stack, members, wait_for
from rig import namespaces

CLIENT = os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli")
NAME = "kv.test"
# The client programs use a timeout of 100 s, because a busy machine can delay any call.
PYTHON = """
import sys, tidemark
db, session = tidemark.Client(timeout=100), tidemark.Session("new")
for verb, key in map(str.split, sys.stdin):
    print(getattr(db, verb)(key, session=session), flush=True)
"""
JAVASCRIPT = """
const { Client, Session } = require("./clients/js");
const [db, session] = [new Client(undefined, { timeoutMs: 100_000 }), new Session("new")];
require("node:readline").createInterface({ input: process.stdin }).on("line", async (line) => {
  const [verb, key] = line.split(" ");
  console.log(String(await (verb === "get" ? db.get(key, { session }) : db.increment(key, 1, { session }))));
});
"""
PROGRAMS = {"python": [sys.executable, "-c", PYTHON], "javascript": ["node", "-e", JAVASCRIPT],
            "c++": ["client/testing/counter_user"], "command": [CLIENT, "--raw", "--timeout-ms=100000"]}


class Application:
    """Increments a counter of its own and reads it back, until `ends` is set."""

    def __init__(self, stack, kind, route, ca):
        self.key, self.count, self.ends = f"{kind}-{route}", 0, threading.Event()
        variables = {name: value for name, value in os.environ.items() if not name.startswith("TIDEMARK_")}
        variables |= {"TIDEMARK_URL": f"https://{NAME}:7410", "TIDEMARK_CONNECT": NAME, "TIDEMARK_CA": ca,
                      "TIDEMARK_ROUTE": route}
        self.process = stack.enter_context(subprocess.Popen(PROGRAMS[kind], env=variables, text=True,
                                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.result = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)).submit(self.run)
        stack.callback(self.process.kill)

    def run(self):
        while not self.ends.wait(0.25):
            for verb in "increment", "get":
                print(verb, self.key, file=self.process.stdin, flush=True)
                answer = self.process.stdout.readline().strip()
                assert answer == str(self.count + 1), f"{self.key}: {verb} number {self.count + 1} gave {answer!r}"
            self.count += 1

    def has_reached(self, count):
        if self.result.done():
            self.result.result()
        return self.count >= count


class OneName(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.dir, self.applications = self.stack.dir, []
        self.nodes = [Node(self.stack, f"n{i}", host=f"127.0.3.{i}", ports=(7410, 7411, 7412)) for i in range(1, 7)]
        for folder in "old", "new":
            hosts = [f"{node.name}={node.host},{NAME}" for node in self.nodes]
            subprocess.run([NODE, "certs", self.dir / folder, *hosts], check=True, capture_output=True)
        for name, text in {"hosts": "", "host.conf": "multi on\n", "nsswitch.conf": "hosts: files\n"}.items():
            (self.dir / name).write_text(text)
            subprocess.run(["mount", "--bind", self.dir / name, f"/etc/{name}"], check=True)

    def publish(self, nodes):
        # Overwrite the file at a fixed length instead of truncating it, so that no lookup finds it empty.
        with Path("/etc/hosts").open("r+") as file:
            file.write("".join(f"{node.host} {NAME}\n" for node in nodes).ljust(1024, "\n"))

    def install(self, name, *sources):
        (self.dir / "next").write_text("".join((self.dir / source).read_text() for source in sources))
        (self.dir / "next").chmod(0o600)
        (self.dir / "next").replace(self.dir / name)

    def certify(self, node, ca):
        for suffix in "key", "pem":
            self.install(f"{node.name}.{suffix}", f"{ca}/{node.name}-client.{suffix}")

    def start(self, node, ca, cluster, *flags):
        self.certify(node, ca)
        # Long election timeouts prevent needless elections on a busy machine.
        node.start("--cluster", members(cluster), "--data-dir", self.dir / node.name, "--io-threads=1",
                   "--election-timeout-ms", 1000, 2000, "--client-cert", self.dir / f"{node.name}.pem",
                   "--client-key", self.dir / f"{node.name}.key", *flags)

    def command(self, node, *words, ca="ca.pem", timeout_ms=100_000, check=True):
        words = [CLIENT, "--connect", node.host, "--ca", self.dir / ca, f"--timeout-ms={timeout_ms}", *words]
        return subprocess.run(words, check=check, stdout=subprocess.PIPE, text=True)

    def all_go_on(self):
        for application, count in [(one, one.count + 2) for one in self.applications]:
            wait_for(lambda one=application, count=count: one.has_reached(count), application.key)

    def replace(self, old, new, ca):
        self.start(new, ca, [new, old])
        self.command(old, "members", "add", new.name, new.host, "--wait")
        self.command(new, "members", "remove", old.name, "--wait")
        self.current = [node for node in (*self.current, new) if node is not old]
        self.publish(self.current)
        self.all_go_on()
        old.kill()
        self.all_go_on()

    def test_replacing_all_nodes_and_the_ca_fails_no_client_call(self):
        self.current = self.nodes[:3]
        self.publish(self.current)
        self.install("ca.pem", "old/client-ca.pem")
        for node in self.current:
            self.start(node, "old", self.current, "--bootstrap")
        self.command(self.nodes[0], "write", "x", "1")
        self.applications = [Application(self.stack, kind, route, str(self.dir / "ca.pem"))
                             for kind in runnable(PROGRAMS) for route in ("ordered", "nearest")]
        self.all_go_on()

        self.replace(self.nodes[0], self.nodes[3], "old")
        self.install("ca.pem", "old/client-ca.pem", "new/client-ca.pem")
        for node in self.current:
            self.certify(node, "new")
            node.process.send_signal(signal.SIGHUP)
            wait_for(lambda node=node: self.command(node, "ping", ca="new/client-ca.pem", timeout_ms=2000,
                                                    check=False).returncode == 0, "the new certificate")
        self.install("ca.pem", "new/client-ca.pem")
        self.replace(self.nodes[1], self.nodes[4], "new")
        self.replace(self.nodes[2], self.nodes[5], "new")

        for application in self.applications:
            application.ends.set()
            application.result.result()
            self.assertEqual(int(self.command(self.nodes[5], "read", application.key).stdout), application.count)


if __name__ == "__main__":
    namespaces.enter("--mount", *namespaces.PROCESSES, programs=["ip"])
    unittest.main()
