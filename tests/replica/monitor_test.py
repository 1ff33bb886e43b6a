#!/usr/bin/env python3
"""What GET /v1/replicas and the command line show of read replicas."""
import base64
import contextlib
import json
import os
import subprocess
import unittest

from loopback import Relay, wait_for
from rig.programs import new_token
from rig.watched import Cluster, Node


def fleet(node):
    return json.loads(node.get("/v1/replicas")[1])


def rows(listing, *fields):
    return [tuple(replica[field] for field in fields) for replica in listing["replicas"]]


def client(node, *words, timeout_ms=60_000):
    return subprocess.run(["client_cli/client_cli", "--connect", node.client, f"--timeout-ms={timeout_ms}", *words],
                          capture_output=True, text=True, check=False)


class Listing(unittest.TestCase):
    def test_any_member_shows_all_tiers_and_a_replica_shows_its_own(self):
        cluster = self.enterContext(Cluster(one_voter=True))
        n1, n2, n3 = cluster.nodes
        self.assertEqual(client(n1, "replicas").stdout, "no read replica has sent a report\n")
        west = cluster.replica(n2, name="west")
        cluster.replica(west, "--prefix=flags/", name="app")
        cluster.replica(n3, name="east")
        fields = "name", "upstream", "tier", "prefix", "state"
        tree = [("east", "n3", 1, "", "ok"), ("west", "n2", 1, "", "ok"), ("app", "west", 2, "flags/", "ok")]
        wait_for(lambda: rows(fleet(n1), *fields) == tree)
        wait_for(lambda: rows(fleet(west), *fields) == tree[1:])
        for endpoint in n1, west:
            done = client(endpoint, "--json", "replicas")
            self.assertEqual((done.returncode, rows(json.loads(done.stdout), "name")), (0, [("east",), ("west",), ("app",)]))

    def test_replicas_that_wait_for_a_restarted_hub_keep_reporting(self):
        cluster = self.enterContext(Cluster(["n1"]))
        (node,) = cluster.nodes
        for page in range(20):
            writes = [["w", f"{page}/{i}", base64.b64encode(os.urandom(3000)).decode()] for i in range(100)]
            self.assertEqual(node.ask(type="txn", txn=writes)["type"], "txn_ok")
        hub = cluster.replica(node, name="hub")
        old = cluster.replica(hub, name="old")
        hub.kill()
        uptime_at_kill_ms = 1000 * old.metrics()["uptime_seconds"]
        link = cluster.enter_context(contextlib.closing(Relay(node.client_port, node.host)))
        link.bytes_per_s = 30_000  # so the load takes longer than a test waits
        hub.start_replica([f"{node.host}:{link.port}"])
        Node(cluster, "new", cluster.dir / "new").start_replica([hub.client])

        wait_for(lambda: {("hub", "n1", "loading"), ("new", "hub", "loading")} <= set(rows(fleet(node), "name", "upstream", "state")))
        wait_for(lambda: dict(rows(fleet(node), "name", "uptime_ms")).get("old", 0) > uptime_at_kill_ms + 1000)
        self.assertFalse(hub.is_ready())

    def test_a_member_that_does_not_answer_is_named(self):
        n1, n2 = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes
        n1.report({"name": "west", "number": 1})
        n2.kill()
        listing = fleet(n1)
        self.assertEqual((rows(listing, "name"), listing["unanswered"]), ([("west",)], ["n2"]))
        done = wait_for(lambda: "no reports from n2" in (done := client(n1, "replicas", timeout_ms=1000)).stderr and done)
        self.assertEqual((done.returncode, done.stdout.splitlines()[1].split()[0]), (1, "west"))

    def test_the_table_marks_trouble_and_escapes_names(self):
        (node,) = self.enterContext(Cluster(["n1"])).nodes
        node.report({"name": "a", "number": 1, "lag": 3, "reads_per_second": 200, "forwarded_per_second": 50},
                    {"name": "b\x1b[2J\n", "number": 2, "above": 1, "upstream": "a", "prefix": "\u202e", "age_ms": 60_000},
                    {"name": "c", "number": 3, "silent": True, "reads_per_second": 9})
        lines = client(node, "replicas").stdout.splitlines()
        self.assertEqual(lines[:3], [r'NAME            UPSTREAM  PREFIX          LAG  AGE      READS/S  FORWARDED  STATE',
                                     r'a               n1        -               3    5ms      200      25%        ok',
                                     r'  b\x1b[2J\x0a  a         "\xe2\x80\xae"  0    60000ms  0        -          stale'])
        self.assertRegex(lines[3], r"^c +n1( +-){5} +silent for \d+s$")
        self.assertEqual(lines[4:], ["3 replicas: 1 ok, 1 stale, 1 silent; 200 reads a second, 25% forwarded"])
        self.assertEqual(client(node, "health").returncode, 0)

    def test_a_replica_that_stops_cleanly_leaves_the_list_in_any_tier(self):
        cluster = self.enterContext(Cluster(["n1"]))
        (node,) = cluster.nodes
        west = cluster.replica(node, name="west")
        app = cluster.replica(west, name="app")
        wait_for(lambda: len(fleet(node)["replicas"]) == 2)
        for replica, left in (app, [("west",)]), (west, []):
            replica.process.terminate()
            self.assertEqual(replica.process.wait(), 0)
            wait_for(lambda left=left: rows(fleet(node), "name") == left)

    def test_silent_replicas_leave_room_in_a_note_for_the_living(self):
        n1, n2 = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes

        def states():
            n2.report(*({"name": f"r{i}", "number": i, "prefix": "p" * 900, "silent": i > 5} for i in range(1, 101)))
            return rows(fleet(n1), "state")

        wait_for(lambda: states().count(("ok",)) == 5)

    def test_a_replica_that_has_moved_or_is_in_a_cycle_appears_once(self):
        n1, n2 = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes
        n1.report({"name": "a", "number": 1, "above": 2}, {"name": "b", "number": 2, "above": 1}, {"name": "moved", "number": 3, "uptime_ms": 1})
        n2.report({"name": "moved", "number": 3})
        wait_for(lambda: rows(fleet(n1), "name", "upstream", "tier") == [("moved", "n2", 1), ("a", "n1", 1), ("b", "n1", 2)])

    def test_reports_that_do_not_fit_into_a_note_become_totals(self):
        n1, n2 = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes

        def complete():
            n2.report(*({"name": f"r{i}", "number": i, "prefix": "p" * 900, "reads_per_second": 2} for i in range(1, 101)),
                      {"name": "z", "number": 101, "silent": True})
            listing = fleet(n1)
            return len(listing["replicas"]) + listing["unlisted"]["replicas"] == 101 and listing

        listing = wait_for(complete)
        self.assertIn(("z", "silent"), rows(listing, "name", "state"))
        self.assertGreater(listing["unlisted"]["replicas"], 30)
        self.assertEqual(listing["unlisted"]["reads_per_second"], 2 * listing["unlisted"]["replicas"])

    def test_a_token_for_a_prefix_sees_no_replicas(self):
        cluster = self.enterContext(Cluster(["n1"], tokens=True))
        (node,) = cluster.nodes
        token = new_token(cluster.dir / "tokens", "shop", "read:shop/")
        (cluster.dir / "shop").write_text(token)
        (cluster.dir / "shop").chmod(0o600)
        wait_for(lambda: node.get("/v1/replicas", Authorization=f"Bearer {token}")[0] == 403)
        done = client(node, f"--token-file={cluster.dir}/shop", "--insecure-network", "replicas")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("all keys", done.stderr)


class AtASidecar(unittest.TestCase):
    def test_health_needs_no_credentials_and_still_notices_a_dead_member(self):
        cluster = self.enterContext(Cluster(["n1", "n2"], one_voter=True, tokens=True))
        (cluster.dir / "token").write_text(cluster.token)
        sidecar = cluster.replica(cluster.nodes[0], f"--token-file={cluster.dir}/token", "--insecure-network")
        done = client(sidecar, "--json", "health")
        health = json.loads(done.stdout)
        self.assertEqual((done.returncode, health["state"], health["may_stop"]), (0, "available", False))
        cluster.nodes[1].kill()
        wait_for(lambda: "\ndegraded: " in client(sidecar, "health", timeout_ms=1000).stdout)

    def test_explain_speaks_of_the_copy_and_the_upstream(self):
        cluster = self.enterContext(Cluster(["n1"]))
        sidecar = cluster.replica(cluster.nodes[0], "--prefix=a")
        self.assertRegex(client(sidecar, "-c", "get a --explain --last-write-index 0").stdout, "(?s)serve, because the replica's copy.* to the upstream")
        self.assertIn("redirect, because the key is outside", client(sidecar, "-c", "get b --explain").stdout)


if __name__ == "__main__":
    unittest.main()
