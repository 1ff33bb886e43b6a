"""Upgrades a cluster of the last release node by node, while clients and read replicas use it.

The release is built from git, unless RELEASED_NODE names its node program, with its client_cli in the same folder.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

from nodes import TEMPORARY, TIMEOUT_S, Served, wait_for
from samples import CLIENT, NEWEST_LEVEL, NODE, RELEASES, THREE, InFolder

sys.path.insert(0, str(Path(__file__).absolute().parents[2] / "clients/python"))
import tidemark

RELEASE = RELEASES[-1]
# Bazel gives the test a link to this file in the repository.
REPOSITORY = Path(__file__).resolve().parents[2]


def why_not_buildable():
    for program in ("git", "bazel"):
        if not shutil.which(program):
            return f"{program} is not installed"
    found = subprocess.run(["git", "-C", REPOSITORY, "cat-file", "-e", RELEASE + "^{commit}"],
                           capture_output=True, check=False)
    return f"git does not have commit {RELEASE}" if found.returncode else ""


def build_release(folder):
    sources = folder / "release"
    sources.mkdir()
    archive = subprocess.check_output(["git", "-C", REPOSITORY, "archive", RELEASE])
    subprocess.run(["tar", "-x", "-C", sources], input=archive, check=True)
    # In batch mode Bazel leaves no server behind.
    subprocess.run(["bazel", "--batch", f"--output_user_root={folder / 'bazel'}", "build",
                    "--noshow_progress", "--spawn_strategy=local", "//node", "//client_cli"],
                   cwd=sources, env={"PATH": os.environ["PATH"], "HOME": str(folder)}, check=True)
    return sources / "bazel-bin/node/node", sources / "bazel-bin/client_cli/client_cli"


class Appender(threading.Thread):
    """Appends 1, 2, 3, … to a list of its own, each once. After each it reads the list in its
    session at another node or replica. It repeats what gets a temporary error, or loses its connection."""

    WRITES_IN_EACH_PHASE = 100

    def __init__(self, cluster, endpoints, number):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.endpoints = endpoints
        self.key = f"list {number}"
        self.turn = number
        self.acknowledged = 0
        self.session = {}
        self.stops = threading.Event()
        self.failure = None

    def call(self, **body):
        def attempt():
            self.turn += 1
            try:
                reply = self.cluster.ask(self.endpoints[self.turn % len(self.endpoints)], session=self.session, **body)
            except ConnectionError:
                reply = None
            if reply and reply.get("code") not in TEMPORARY:
                return reply
            return None

        reply = wait_for(attempt, f"a node to serve {body}")
        if reply["type"] == "error":
            raise RuntimeError(f"{body} gets {reply}")
        self.session = reply.get("session", self.session)
        return reply

    def run(self):
        try:
            opened = self.call(type="open")
            while not self.stops.is_set():
                seq = self.acknowledged + 1
                once = {"client": opened["client"], "key": opened["key"], "seq": seq,
                        "first_unanswered": seq}
                self.call(type="txn", once=once,
                          txn=[["append", self.key, seq], ["w", "filler", "f" * 500]])
                self.acknowledged = seq
                found = self.call(type="ryw_read", key=self.key, last_write_index=0)["value"]
                if found != list(range(1, seq + 1)):
                    raise RuntimeError(f"after append {seq} it reads {found}")
        except (OSError, RuntimeError) as failure:
            self.failure = failure

    def value(self):
        return list(range(1, self.acknowledged + 1))


class Counter(threading.Thread):
    """Increments a key of its own with a client program, and then reads it in the same session at another endpoint."""

    WRITES_IN_EACH_PHASE = 2

    def __init__(self, program, addresses, folder, name):
        super().__init__(daemon=True)
        self.command = [program, f"--timeout-ms={TIMEOUT_S * 1000}", "--session-file", folder / f"{name}.session"]
        self.addresses = addresses
        self.key = name
        self.acknowledged = 0
        self.stops = threading.Event()
        self.failure = None

    def call(self, *words):
        self.addresses = [*self.addresses[1:], self.addresses[0]]
        done = subprocess.run([*self.command, "--connect", ",".join(self.addresses), *words], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, check=False)
        if done.returncode:
            raise RuntimeError(f"{words} fails: {done.stderr}")
        return done.stdout

    def run(self):
        try:
            while not self.stops.is_set():
                self.call("txn", "add", self.key, "1")
                self.acknowledged += 1
                if (found := self.call("get", self.key)) != f"{self.acknowledged}\n":
                    raise RuntimeError(f"after increment {self.acknowledged} it reads {found}")
        except RuntimeError as failure:
            self.failure = failure

    def value(self):
        return self.acknowledged


class Updater(threading.Thread):
    """Increments a key that has a lifetime with the Python package's `update`, which keeps the expiry."""

    WRITES_IN_EACH_PHASE = 10

    def __init__(self, addresses):
        super().__init__(daemon=True)
        self.addresses = addresses
        self.key = "updated"
        self.acknowledged = 0
        self.stops = threading.Event()
        self.failure = None

    def run(self):
        try:
            with tidemark.Client(self.addresses, timeout=TIMEOUT_S) as client:
                client.put(self.key, 0, ttl=3600)
                while not self.stops.is_set():
                    found = client.update(self.key, lambda count: count + 1)
                    self.acknowledged += 1
                    if found != self.acknowledged:
                        raise RuntimeError(f"update {self.acknowledged} returns {found}")
        except (tidemark.Error, RuntimeError) as failure:
            self.failure = failure

    def value(self):
        return self.acknowledged


class Expirer(threading.Thread):
    """Writes keys with a short lifetime, and checks that each ends, and none too early."""

    WRITES_IN_EACH_PHASE = 1
    LIFETIME_S = 0.5

    def __init__(self, addresses):
        super().__init__(daemon=True)
        self.addresses = addresses
        self.key = "expired"
        self.acknowledged = 0
        self.stops = threading.Event()
        self.failure = None

    def run(self):
        try:
            with tidemark.Client(self.addresses, timeout=TIMEOUT_S) as client:
                while not self.stops.is_set():
                    began = time.monotonic()
                    client.put("code", 1, ttl=self.LIFETIME_S)
                    wait_for(lambda: client.get("code") is None, "the key to expire")
                    if (lived := time.monotonic() - began) < self.LIFETIME_S:
                        raise RuntimeError(f"a key has expired after {lived} s")
                    client.put(self.key, self.acknowledged + 1)
                    self.acknowledged += 1
        except (tidemark.Error, RuntimeError, AssertionError) as failure:
            self.failure = failure

    def value(self):
        return self.acknowledged


class RollingUpgrade(InFolder):
    def let_clients_work(self, clients):
        goals = [client.acknowledged + client.WRITES_IN_EACH_PHASE for client in clients]
        for client, goal in zip(clients, goals):
            wait_for(lambda c=client, g=goal: c.acknowledged >= g or not c.is_alive(), "progress")
            self.assertTrue(client.is_alive(), client.failure)

    def await_applied(self, cluster, name):
        committed = cluster.call(name, type="write", key="probe", value=1)["commit_index"]
        wait_for(lambda: cluster.ask(name, type="status")["applied_index"] >= committed, f"{name} to catch up")

    def lead(self, cluster, name):
        def leads():
            cluster.ask(name, type="transfer_leader", to=name)
            return cluster.ask(name, type="status")["role"] == "leader"

        wait_for(leads, f"{name} to lead")

    def send_the_release_a_snapshot(self, cluster, clients, released, sender, receiver):
        """The receiver loses its data, so its state can only come from the sender's snapshot."""
        self.lead(cluster, sender)
        before = cluster.ask(sender, type="status")["applied_index"]
        while cluster.ask(sender, type="status").get("snapshot_index", 0) <= before:
            self.let_clients_work(clients)
        self.assertEqual(cluster.stop(receiver), 0)
        shutil.rmtree(self.data / receiver)
        cluster.program = released
        cluster.start(receiver)
        cluster.program = NODE
        wait_for(lambda: not (status := cluster.ask(receiver, type="status")).get("learner")
                 and status["role"] == "follower" and status.get("snapshot_index", 0) > before,
                 f"{receiver} does not get its data and its vote back")

    def await_newest_level(self, cluster):
        wait_for(lambda: all(cluster.ask(name, type="status", meta=True)["level"] == NEWEST_LEVEL for name in THREE),
                 "the level to rise")

    def expect_lifetime_kept(self, cluster, replicas):
        for name in THREE:
            session = cluster.call(name, type="txn", txn=[["w_keep_ttl", "lease", name]], session={})["session"]
            for replica in replicas:
                read = cluster.call(replica, type="ryw_read", key="lease", session=session, meta=True, if_behind="wait")
                self.assertEqual((read["served_by"], read["value"], "ttl_ms" in read), (replica, name, True))

    def expect_versions_and_expiry(self, cluster):
        cluster.call("n1", type="write", key="old", value=1)
        # The nodes have loaded their snapshots at different moments, and must agree all the same.
        versions = {cluster.call(name, type="read", key="old", meta=True)["mod_index"]
                    for name in THREE}
        self.assertEqual(len(versions), 1, versions)
        since = cluster.call("n1", type="scan", prefix="old")["since"]
        written = cluster.call("n2", type="write", key="old", value=2, if_index=versions.pop(),
                               ttl_ms=50)
        self.assertEqual(written["type"], "write_ok", written)
        cluster.call("n2", type="write", key="lease", value=1, ttl_ms=3_600_000)
        kinds = []
        while len(kinds) < 2:
            reply = cluster.call("n3", type="changes", key="old", since=since, max_wait_ms=10_000)
            self.assertTrue(reply["changes"], "the key does not expire")
            since = reply["since"]
            kinds += [change["kind"] for change in reply["changes"]]
        self.assertEqual(kinds, ["write", "expire"])

    def start_replicas(self, cluster, released):
        """Each release feeds the other one."""
        for upper, lower, programs in ("r1", "r2", (released, NODE)), ("r3", "r4", (NODE, released)):
            cluster.start_replica(upper, map(cluster.address, THREE), program=programs[0])
            cluster.start_replica(lower, [cluster.address(upper)], program=programs[1])
        return ["r1", "r2", "r3", "r4"]

    def expect_copies(self, cluster, replicas):
        """The replicas follow their feeds, and do not merely forward."""
        cluster.call("n1", type="txn", txn=[["append", "fed", 1]])
        session = cluster.call("n1", type="txn", txn=[["set_ttl", "fed", 3_600_000]], session={})["session"]
        wanted = cluster.call("n1", type="read", key="fed")["value"]
        for name in replicas:
            cluster.await_copy(name, session["index"])
            read = cluster.call(name, type="ryw_read", key="fed", session=session, meta=True, if_behind="wait")
            self.assertEqual((read["served_by"], read["value"], "ttl_ms" in read), (name, wanted, True))
            self.assertEqual(cluster.call(name, type="read", key="fed")["value"], wanted)

    def restart(self, cluster, name, program):
        cluster.program = program
        self.assertEqual(cluster.stop(name), 0)
        cluster.start(name)
        self.await_applied(cluster, name)

    def expect_mixed_cluster_to_work(self, cluster, clients, replicas):
        self.let_clients_work(clients)
        self.expect_copies(cluster, replicas)
        self.expect_versions_and_expiry(cluster)

    def upgrade(self, released, released_client, order):
        # Snapshots are frequent, so that a node that was away is sent one.
        with Served(released, self.folder, THREE, "--snapshot-log-bytes", "65536", http=True) as cluster:
            cluster.start_all("--bootstrap")
            replicas = self.start_replicas(cluster, released)
            sessions = Path(tempfile.mkdtemp(dir=self.folder))
            addresses = [cluster.address(name) for name in THREE + replicas]
            clients = [*(Appender(cluster, THREE + replicas, number) for number in range(4)),
                       Counter(released_client, addresses, sessions, "released"), Counter(CLIENT, addresses, sessions, "new"),
                       *(kind([cluster.address(name, "http") for name in THREE]) for kind in (Updater, Expirer))]
            self.await_applied(cluster, "n1")
            for client in clients:
                self.addCleanup(client.stops.set)
                client.start()
            self.lead(cluster, "n1")
            self.expect_mixed_cluster_to_work(cluster, clients, replicas)
            cluster.program = NODE
            for name in order:
                self.assertEqual(cluster.stop(name), 0)
                self.let_clients_work(clients)
                cluster.start(name)
                self.await_applied(cluster, name)
                self.let_clients_work(clients)
                if name == order[0]:
                    self.send_the_release_a_snapshot(cluster, clients, released, name, order[-1])
                # A node of the release follows a new one, and the other way round.
                if name != order[-1]:
                    for leader in (name, order[-1]):
                        self.lead(cluster, leader)
                        self.expect_mixed_cluster_to_work(cluster, clients, replicas)
                if name != order[0]:  # The release has the same level, so a node can go back.
                    for program in released, NODE:
                        self.restart(cluster, name, program)
            self.await_newest_level(cluster)
            self.expect_mixed_cluster_to_work(cluster, clients, replicas)
            self.expect_lifetime_kept(cluster, replicas)
            for client in clients:
                client.stops.set()
                client.join(TIMEOUT_S)
                self.assertIsNone(client.failure)
            self.expect_all_after_a_crash(cluster, clients)
            self.expect_copies(cluster, replicas)
            self.assertEqual(cluster.stop("n1"), 0)
            self.run_program(released, "check", "data/n1")
        print(sum(client.acknowledged for client in clients), "writes")

    def expect_all_after_a_crash(self, cluster, clients):
        for name in THREE:
            cluster.kill(name)
        self.run_program(NODE, "check", "data")
        cluster.start_all()
        for name in THREE:
            self.await_applied(cluster, name)
            self.assertFalse(cluster.ask(name, type="status").get("diverged"))
            for key in "lease", "updated":
                self.assertIn("ttl_ms", cluster.call(name, type="read", key=key, meta=True))
            for client in clients:
                self.assertEqual(cluster.read(name, [client.key]), [[client.key, client.value()]])

    def test_with_the_leader_last_and_with_the_leader_first(self):
        ready = os.environ.get("RELEASED_NODE")
        node = Path(ready or "").absolute()
        released = (node, node.with_name("client_cli")) if ready else build_release(self.folder)
        for order in (["n3", "n2", "n1"], ["n1", "n2", "n3"]):
            self.upgrade(*released, order)
            shutil.rmtree(self.data)


if __name__ == "__main__":
    if not os.environ.get("RELEASED_NODE") and (reason := why_not_buildable()):
        print(f"SKIPPED: {reason}, and RELEASED_NODE does not name the node of that release")
        sys.exit(0)
    unittest.main()
