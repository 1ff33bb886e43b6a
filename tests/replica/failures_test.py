"""Read replicas whose upstreams fail, whose cluster has no majority, or is restored."""
import concurrent.futures
import signal
import subprocess
import unittest

from fleet import NEW, FleetTest, as_text
from loopback import NODE, wait_for
from rig.links import line_proxy
from rig.programs import CLIENT

LARGE = "v" * 500_000


class Upstreams(FleetTest):
    def test_it_resumes_at_another_upstream_without_a_reload(self):
        node, learner = self.cluster(learners=1)
        middle = self.replica([node])
        replica = self.replica([middle, learner])
        since = node.write("x", 0)
        replica.read("x", since)
        middle.kill()
        session = node.write("x", 1)
        self.assertEqual(replica.read("x", session), (1, "r2"))
        wait_for(lambda: replica.follows(learner.client))
        self.assertEqual(replica.metrics()["replica_loads_total"], 1)
        reply = replica.ask(type="changes", since=since)
        self.assertEqual((reply["served_by"], [change["value"] for change in reply["changes"]]), ("r2", [1]))

    def test_it_leaves_an_upstream_that_hangs(self):
        (node,) = self.cluster()
        link = self.link_to(node)
        replica = self.replica([link, node])
        link.flows.clear()
        self.assertEqual(replica.read("x", node.write("x", 1)), (1, "r1"))
        self.assertEqual(replica.metrics()["replica_loads_total"], 1)

    def test_it_waits_for_an_upstream_that_starts_later(self):
        (node,) = self.cluster()
        session = node.write("x", 1)
        node.kill()
        replica = self.replica([node], ready=False)
        wait_for(lambda: "Connection refused" in replica.why_not_ready())
        self.assertEqual(replica.web.get("/livez").status, 200)
        node.start(*node.flags)
        wait_for(replica.is_ready)
        self.assertEqual(replica.read("x", session), (1, "r1"))

    def test_the_last_line_of_the_log_says_that_the_upstream_is_back(self):
        (node,) = self.cluster()
        replica = self.replica([node])
        node.kill()
        wait_for(lambda: replica.metrics()["replica_upstream_changes_total"] > 4)
        node.start(*node.flags)
        wait_for(lambda: replica.log().endswith(f"r1: follows {node.client}\n"))
        self.assertLessEqual(replica.log().count("Connection refused"), 2)

    def test_a_subscriber_that_stands_still_holds_up_nobody_and_then_reloads(self):
        (node,) = self.cluster("--change-history-bytes=2000000")
        node.write("gone", 1)
        slow, fast = self.replica([node]), self.replica([node])
        slow.process.send_signal(signal.SIGSTOP)
        node.ask(type="delete", key="gone")
        for number in range(30):
            session = node.write("x", [number, LARGE])
            self.assertEqual(fast.read("x", session), ([number, LARGE], "r2"))
        slow.process.send_signal(signal.SIGCONT)
        self.assertEqual([slow.read("x", session), slow.read("gone", session)], [([29, LARGE], "r1"), (None, "r1")])
        self.assertEqual([one.metrics()["replica_loads_total"] for one in (slow, fast)], [2, 1])

    def test_a_resync_drops_the_old_data_if_memory_cannot_hold_two_copies(self):
        (node,) = self.cluster("--change-history-bytes=1000000")
        for number in range(24):
            node.write(number, LARGE)
        # --memory-guard=32MiB leaves 21 MiB for the data. One copy takes 11.4 MiB, so two copies do not fit.
        replicas = [self.replica([node], f"--memory-guard={memory}") for memory in ("32MiB", "64MiB", "off")]
        below = self.replica([replicas[0]])
        for replica in replicas:
            replica.process.send_signal(signal.SIGSTOP)
        for number in range(48):
            session = node.write(number % 24, [number, LARGE])
        for replica in replicas:
            replica.process.send_signal(signal.SIGCONT)
        for replica in *replicas, below:
            wait_for(lambda one=replica: one.metrics()["replica_loads_total"] == 2)
            self.assertEqual(replica.read(23, session), ([47, LARGE], replica.name))
        self.assertEqual(["needs its memory" in replica.log() for replica in replicas], [True, False, False])
        small, large, unguarded = (replica.metrics().get("data_capacity_bytes") for replica in replicas)
        self.assertTrue(12e6 < small < 22.4e6 < large < 44.8e6, (small, large))
        self.assertIsNone(unguarded)

    def test_the_change_history_grows_with_the_data_by_default_while_memory_is_free(self):
        (node,) = self.cluster("--memory-guard=2GiB")
        for number in range(180):  # the history may grow to an eighth of this data, or 22 MB
            since = node.write(number, LARGE * 2)
        hub, fixed = self.replica([node]), self.replica([node], "--change-history-bytes=16MiB")
        nearly_full = self.replica([node], "--memory-guard=312MiB")  # leaves 218 MB for the 180 MB of data
        for _ in range(19):
            session = node.write(0, LARGE * 2)
            for one in hub, fixed, nearly_full:
                one.read("none", session)
        subscribe = {"type": "feed", "kind": "subscribe", "since": since, "resumes": True}
        replies = [one.ask(**subscribe) for one in (node, hub, fixed, nearly_full)]
        self.assertEqual([reply.get("reason", reply["type"]) for reply in replies],
                         ["feed_ok", "feed_ok", "compacted", "compacted"])

    def test_a_write_whose_connection_breaks_is_not_sent_again(self):
        (node,) = self.cluster()
        replica = self.replica([line_proxy(self, node, lambda reply: None if b"txn_ok" in reply else reply)])
        self.assertEqual(replica.ask(type="txn", txn=[["add", "count", 1]]).get("code"), 13)
        self.assertEqual(replica.read("count", replica.write("later", 0)), (1, "r1"))

    def test_replicas_that_name_each_other_go_stale_without_the_cluster_and_recover_with_it(self):
        (node,) = self.cluster()
        first = self.replica([node], ready=False)
        second = self.replica([first, node], patient=False)
        first.kill()
        first.start_replica([second.client, node.client])
        wait_for(first.is_ready)
        node.kill()
        wait_for(lambda: not first.is_ready() and not second.is_ready())
        node.start(*node.flags)
        session = node.write("x", 1)
        for one in first, second:
            wait_for(lambda one=one: one.ask(type="ryw_read", key="x", session=session, if_behind="fail").get("value") == 1)
            wait_for(one.is_ready)


class Outage(FleetTest):
    def test_old_data_is_served_only_if_allowed_and_never_to_a_session_that_is_ahead(self):
        voter, learner = self.cluster("--stale-if-error-ms=3600000", learners=1)
        seen = voter.write("flag", "on")
        link = self.link_to(learner)
        flags = ["--request-timeout-ms=1000"]
        plain = self.replica([link], *flags, patient=False)
        lenient = self.replica([link], *flags, "--stale-if-error-ms=3600000", patient=False)
        brief = self.replica([link], *flags, "--stale-if-error-ms=1500", patient=False)
        for one in learner, plain, lenient:
            wait_for(lambda one=one: one.web.get("/v1/keys/flag", {"Tidemark-Session": as_text(seen)}).status == 200)
        link.flows.clear()
        ahead = voter.write("flag", "off")
        learner.read("flag", ahead)
        voter.kill()
        wait_for(lambda: not plain.is_ready() and not brief.is_ready())

        for one, query, value in (lenient, "", "on"), (plain, "?stale_if_error_ms=any", "on"), (learner, "", "off"):
            def stale(one=one, query=query):
                response = one.web.get("/v1/keys/flag" + query, NEW)
                return "Tidemark-Stale" in response.headers and response

            response = wait_for(stale)
            self.assertEqual((response.json, response.headers["Tidemark-Served-By"]), (value, one.name))
            self.assertGreaterEqual(int(response.headers["Tidemark-Stale"]), 1000)
            self.assertGreater(one.metrics()["outage_reads_total"], 0)
        self.assertEqual([one.is_ready() for one in (learner, lenient, plain, brief)], [True, True, False, False])
        reply = plain.ask(type="scan", session=seen, max_staleness_ms=1000, stale_if_error_ms="any")
        self.assertEqual((reply["items"], reply["stale"], "max_staleness_ms" in reply), ([{"key": "flag", "value": "on"}], True, False))

        refused = [(plain, "keys/flag", NEW), (brief, "keys/flag", NEW), (lenient, "keys/flag?max_staleness_ms=1000", NEW),
                   (lenient, "keys/flag?stale_if_error_ms=any", {}), (lenient, "changes?stale_if_error_ms=any", NEW),
                   (lenient, "keys/flag?stale_if_error_ms=any", {"Tidemark-Session": as_text(ahead)})]
        with concurrent.futures.ThreadPoolExecutor(len(refused)) as pool:
            statuses = pool.map(lambda row: row[0].web.get("/v1/" + row[1], row[2]).status, refused)
            self.assertEqual(list(statuses), [503] * len(refused))

        link.flows.set()
        voter.start(*voter.flags)
        wait_for(plain.is_ready)
        wait_for(lambda: "Tidemark-Stale" not in lenient.web.get("/v1/keys/flag", NEW).headers)
        self.assertEqual(lenient.read("flag", ahead), ("off", lenient.name))

    def test_a_replica_that_starts_in_an_outage_does_not_know_its_age(self):
        voter, learner = self.cluster(learners=1)
        learner.read("flag", voter.write("flag", "on"))
        voter.kill()
        learner.process.terminate()
        learner.process.wait()
        learner.start(*learner.flags)
        replica = self.replica([learner], "--stale-if-error-ms=any", patient=False)
        self.assertEqual(replica.web.get("/v1/keys/flag", NEW).headers["Tidemark-Stale"], "unknown")
        self.assertEqual(replica.web.get("/v1/keys/flag?stale_if_error_ms=3600000", NEW).status, 503)


class Restore(FleetTest):
    def test_each_tier_drops_the_lost_writes(self):
        (node,) = self.cluster()
        upper = self.replica([node])
        lower = self.replica([upper])
        kept = node.write("x", "kept")
        subprocess.run([CLIENT, "--connect", node.client, "backup", self.dir / "backup"], check=True, capture_output=True)
        lost = node.write("x", "lost")
        self.assertEqual(lower.read("x", lost), ("lost", "r2"))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            watcher = pool.submit(lower.ask, type="changes", since=lost, max_wait_ms=60_000, accept_restored=True)
            wait_for(lambda: lower.metrics()["open_requests"] == 1)
            node.kill()
            subprocess.run([NODE, "restore", self.dir / "backup", "--data-dir", self.dir / "new", "--id=n1"], check=True, capture_output=True)
            node.start("--cluster", f"n1={node.peer}", "--data-dir", self.dir / "new", "--bootstrap")
            self.assertEqual(watcher.result().get("reason"), "token_lost_history")
        new = node.write("y", "new")
        for one in upper, lower:
            wait_for(lambda one=one: one.metrics()["replica_loads_total"] == 2)
            self.assertIn("has dropped its copy", one.log())
            self.assertEqual([one.read("x", kept), one.read("y", new)], [("kept", one.name), ("new", one.name)])
            self.assertEqual(one.web.get("/v1/keys/x", {"Tidemark-Session": as_text(lost)}).json["reason"], "token_lost_history")


if __name__ == "__main__":
    unittest.main()
