"""Upgrades a cluster of a release node by node, while clients use it: rolling_test.py RELEASE

The release is built from git, unless RELEASED_NODE names its node program.
"""

import os
import shutil
import subprocess
import sys
import threading
import unittest
from pathlib import Path

from nodes import TEMPORARY, TIMEOUT_S, Served, wait_for
from samples import NODE, THREE, InFolder, releases_from

RELEASE = sys.argv.pop(1)
HAS_VERSIONS = RELEASE != "3293cd5b"
HAS_REPLICAS = RELEASE in releases_from("ab4b5c65")  # and level 3
HAS_TODAYS_LEVEL = RELEASE in releases_from("fbbc2ba5")
# Bazel gives the test a link to this file in the repository.
REPOSITORY = Path(__file__).resolve().parents[2]
APPENDS_IN_EACH_PHASE = 100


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
                    "--noshow_progress", "--spawn_strategy=local", "//node"],
                   cwd=sources, env={"PATH": os.environ["PATH"], "HOME": str(folder)}, check=True)
    return sources / "bazel-bin/node/node"


class Appender(threading.Thread):
    """Appends 1, 2, 3, … to a list of its own, each once. After each it reads the list in its
    session at another node or replica. It repeats what gets a temporary error, or loses its connection."""

    def __init__(self, cluster, endpoints, number):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.endpoints = endpoints
        self.key = f"list {number}"
        self.turn = number
        self.acknowledged = 0
        self.retries = 0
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
            self.retries += 1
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


class RollingUpgrade(InFolder):
    def let_clients_work(self, clients):
        goals = [client.acknowledged + APPENDS_IN_EACH_PHASE for client in clients]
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

    def expect_new_requests_refused(self, cluster, name):
        status = cluster.ask(name, type="status", meta=True)
        self.assertEqual((status["level"], status["knows_level"]), (1, 4))
        for request in ({"type": "write", "key": "lock", "value": 1, "if_index": 0, "ttl_ms": 5},
                        {"type": "read", "key": "old", "meta": True}, {"type": "scan"}):
            self.assertEqual(cluster.ask(name, **request).get("reason"), "level_too_low", request)

    def expect_level_3_refused(self, cluster, name):
        for request in ({"type": "txn", "txn": [["add", "counter", 1]]}, {"type": "batch_read", "keys": ["old"]}):
            self.assertEqual(cluster.ask(name, **request).get("reason"), "level_too_low", request)

    def expect_level_3_served(self, cluster):
        wait_for(lambda: all(cluster.ask(name, type="status", meta=True)["level"] == 4 for name in THREE), "level 4")
        for number, name in enumerate(THREE, 1):
            self.assertEqual(cluster.call(name, type="txn", txn=[["add", "counter", 1]])["txn"][0][2], number)
        self.assertEqual(cluster.call("n3", type="batch_read", keys=["counter"])["items"],
                         [{"key": "counter", "value": 3}])

    def expect_new_requests_served(self, cluster):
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

    def upgrade(self, released, order):
        # Snapshots are frequent, so that a node that was away is sent one.
        with Served(released, self.folder, THREE, "--snapshot-log-bytes", "65536") as cluster:
            cluster.start_all("--bootstrap")
            replicas = self.start_replicas(cluster, released) if HAS_REPLICAS else []
            clients = [Appender(cluster, THREE + replicas, number) for number in range(4)]
            for client in clients:
                self.addCleanup(client.stops.set)
                client.start()
            self.let_clients_work(clients)
            cluster.call("n1", type="write", key="old", value=1)
            self.lead(cluster, "n1")
            if HAS_REPLICAS:
                self.expect_copies(cluster, replicas)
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
                        self.let_clients_work(clients)
                        if HAS_REPLICAS:
                            self.expect_copies(cluster, replicas)
                        else:
                            self.expect_level_3_refused(cluster, name)
                        if HAS_VERSIONS:
                            self.expect_new_requests_served(cluster)
                            cluster.call("n1", type="write", key="old", value=1)
                        else:
                            self.expect_new_requests_refused(cluster, name)
                if name == order[1] and HAS_REPLICAS:  # The level has not risen, so a node can still go back.
                    for program in released, NODE:
                        cluster.program = program
                        self.assertEqual(cluster.stop(name), 0)
                        cluster.start(name)
                        self.await_applied(cluster, name)
            self.expect_new_requests_served(cluster)
            self.expect_level_3_served(cluster)
            self.let_clients_work(clients)
            for client in clients:
                client.stops.set()
                client.join(TIMEOUT_S)
                self.assertIsNone(client.failure)
            self.expect_all_after_a_crash(cluster, clients)
            self.expect_copies(cluster, replicas)
            if HAS_TODAYS_LEVEL:
                self.roll_back(cluster, clients, released)
                self.expect_copies(cluster, replicas)
            else:
                self.assertEqual(cluster.stop("n1"), 0)
                self.assertIn("cannot be used", self.run_program(released, "check", "data/n1", status=3))
        print(sum(client.acknowledged for client in clients), "appends,",
              sum(client.retries for client in clients), "retries")

    def roll_back(self, cluster, clients, released):
        cluster.program = released
        for name in THREE:
            self.assertEqual(cluster.stop(name), 0)
            cluster.start(name)
            self.await_applied(cluster, name)
        self.expect_all_after_a_crash(cluster, clients)

    def expect_all_after_a_crash(self, cluster, clients):
        for name in THREE:
            cluster.kill(name)
        self.run_program(NODE, "check", "data")
        cluster.start_all()
        for name in THREE:
            self.await_applied(cluster, name)
            self.assertFalse(cluster.ask(name, type="status").get("diverged"))
            self.assertIn("ttl_ms", cluster.call(name, type="read", key="lease", meta=True))
            for client in clients:
                read = cluster.call(name, type="ryw_read", key=client.key, last_write_index=0,
                                    session=client.session)
                self.assertEqual(read["value"], list(range(1, client.acknowledged + 1)))

    def test_with_the_leader_last_and_with_the_leader_first(self):
        ready = os.environ.get("RELEASED_NODE")
        released = Path(ready).absolute() if ready else build_release(self.folder)
        for order in (["n3", "n2", "n1"], ["n1", "n2", "n3"]):
            self.upgrade(released, order)
            shutil.rmtree(self.data)


if __name__ == "__main__":
    if not os.environ.get("RELEASED_NODE") and (reason := why_not_buildable()):
        print(f"SKIPPED: {reason}, and RELEASED_NODE does not name the node of that release")
        sys.exit(0)
    unittest.main()
