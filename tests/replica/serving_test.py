"""What a read replica answers from its copy, and what it forwards."""
import concurrent.futures
import contextlib
import json
import unittest

from fleet import NEW, FleetTest, as_text
from loopback import wait_for
from rig.web import Events


class Serving(FleetTest):
    def test_it_serves_the_token_of_any_user_however_old(self):
        (node,) = self.cluster()
        old = node.write("ada", 1)
        node.kill()
        node.start(*node.flags)
        replica = self.replica([node])
        new = node.write("bob", 2)
        self.assertGreater(new["term"], old["term"])
        self.assertEqual([replica.read("bob", new), replica.read("ada", old), replica.read("eve", {})],
                         [(2, "r1"), (1, "r1"), (None, "r1")])
        here, there = (one.web.get("/v1/keys/bob", {"Tidemark-Session": as_text(new)}) for one in (replica, node))
        self.assertEqual((here.json, here.headers["Tidemark-Served-By"]), (2, "r1"))
        self.assertNotIn("Tidemark-Forwarded", here.headers)
        self.assertEqual(here.headers["ETag"], there.headers["ETag"])
        self.assertEqual(replica.metrics()['replica_forwards_total{kind="read"}'], 0)
        self.assertEqual([member["node"] for member in replica.ask(type="members")["members"]], ["n1"])
        self.assertEqual([replica.web.get("/v1/status").json[name] for name in ("node_id", "role")], ["r1", "replica"])

    def test_a_read_that_is_ahead_of_the_copy_never_gets_the_old_value(self):
        (node,) = self.cluster()
        before = node.write("x", "old")
        link = self.link_to(node)
        replica = self.replica([link])
        link.flows.clear()
        after = node.write("x", "new")
        self.assertEqual(replica.read("x", before), ("old", "r1"))
        for seen in {"session": after}, {"last_write_index": after["index"]}:
            self.assertEqual(replica.ask(type="ryw_read", key="x", if_behind="fail", **seen)["reason"], "behind")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            reads = [pool.submit(replica.ask, type="ryw_read", key="x", session=after, **more)
                     for more in ({}, {"if_behind": "wait"}, {"if_behind": "redirect"})]
            wait_for(lambda: replica.metrics()["open_requests"] == len(reads))
            link.flows.set()
            self.assertEqual([read.result()["value"] for read in reads], ["new"] * len(reads))

    def test_the_cluster_judges_a_token_that_the_replica_cannot_place(self):
        (node,) = self.cluster()
        session = node.write("x", 1)
        replica = self.replica([node])
        for change, reason in [({"cluster": "0badcafe"}, "token_other_cluster"), ({"stamp": "0badcafe"}, "token_lost_history"),
                               ({"index": 10**9}, "token_from_future")]:
            self.assertEqual(replica.ask(type="ryw_read", key="x", session=session | change).get("reason"), reason)
        self.assertEqual(replica.read("x", session), (1, "r1"))

    def test_it_forwards_writes_and_serves_linearizable_reads(self):
        (node,) = self.cluster()
        replica = self.replica([node])
        written = replica.web.put("x", 1)
        self.assertEqual(node.web.get("/v1/keys/x").headers["ETag"], written.headers["ETag"])
        self.assertEqual(replica.web.put("x", 2, {"If-None-Match": "*"}).status, 412)
        self.assertEqual(replica.ask(type="cas", key="x", to=2, **{"from": 1})["type"], "cas_ok")
        opened = replica.ask(type="open")
        once = {"client": opened["client"], "key": opened["key"], "seq": 1}
        for at in replica, replica, node:
            self.assertEqual(at.ask(type="txn", txn=[["add", "x", 5]], once=once)["type"], "txn_ok")
        self.assertEqual(replica.web.get("/v1/keys/x").json, 7)
        # It is forwarded whenever the confirmation is late.
        wait_for(lambda: replica.web.get("/v1/keys/x").headers["Tidemark-Served-By"] == "r1")
        deleted = replica.web.ask("DELETE", "/v1/keys/x")
        self.assertEqual(replica.web.get("/v1/keys/x", deleted.session).status, 404)

    def test_it_forwards_a_value_that_fits_only_without_spaces(self):
        (node,) = self.cluster()
        replica = self.replica([node])
        value = ['a \\', ' " b ', {" c": " "}, *[1] * 500_000]
        self.assertEqual(replica.web.put("x%20y", json.dumps(value, separators=(",", ":")).encode()).status, 200)
        self.assertTrue(node.ask(type="read", key="x y")["value"] == value)

    def test_batch_reads_and_scans_equal_those_of_the_node(self):
        (node,) = self.cluster()
        keys = [f"k/{i:04}" for i in range(4500)] + ["", "ü", 7, None, {"a": [1]}]  # several pages of a load
        for start in range(0, len(keys), 1000):
            node.ask(type="txn", txn=[["w", key, [key]] for key in keys[start:start + 1000]])
        replica = self.replica([node])
        session = node.write("large", "v" * 900_000)
        for request in [{"type": "batch_read", "keys": ["k/0001", "missing", None, "large"], "meta": True},
                        {"type": "scan", "limit": 10_000, "meta": True}, {"type": "scan", "prefix": "k/", "count_only": True},
                        {"type": "scan", "start": "k/1", "end": "k/2", "reverse": True, "limit": 3, "keys_only": True}]:
            here, there = (one.ask(**request, session=session, if_behind="wait") for one in (replica, node))
            self.assertEqual(here["served_by"], "r1")
            for field in "type", "items", "count", "more", "next", "since":
                self.assertEqual(here.get(field), there.get(field), (request, field))
        self.assertEqual(replica.web.get("/v1/keys?prefix=k/&limit=2", NEW).json["served_by"], "r1")

    def test_watchers_get_writes_deletions_and_expiries(self):
        (node,) = self.cluster()
        early = node.write("a/0", 0)
        since = node.write("a/1", 1)
        replica = self.replica([node])
        with contextlib.closing(Events(replica.web, f"prefix=a/&since={as_text(since)}", NEW)) as events:
            node.write("b", 2)
            node.ask(type="delete", key="a/1")
            node.write("a/2", 2, ttl_ms=1)
            seen = [events.next_but_keep_alives()["data"]["changes"][0] for _ in range(3)]
        expected = [("delete", "a/1"), ("write", "a/2"), ("expire", "a/2")]
        self.assertEqual([(change["kind"], change["key"]) for change in seen], expected)
        for position, served_by, changes in (since, "r1", expected), (early, "n1", [("write", "a/1"), *expected]):
            reply = replica.ask(type="changes", prefix="a/", since=position)
            self.assertEqual((reply["served_by"], [(one["kind"], one["key"]) for one in reply["changes"]]), (served_by, changes))

    def test_a_lifetime_runs_down(self):
        (node,) = self.cluster()
        replica = self.replica([node])
        session = node.write("x", 1, ttl_ms=3_600_000)
        replica.read("x", session)
        wait_for(lambda: 3_000_000 < int(replica.web.get("/v1/keys/x", NEW).headers["Tidemark-Ttl-Ms"]) < 3_600_000)

    def test_replicas_feed_replicas(self):
        _, learner = self.cluster(learners=1)
        chain = [learner]
        for _ in range(3):
            chain.append(self.replica(chain[-1:]))
        session = chain[-1].write("x", 1)
        self.assertEqual([one.read("x", session, max_staleness_ms=600_000) for one in chain[1:]], [(1, "r1"), (1, "r2"), (1, "r3")])
        wait_for(lambda: [one.metrics()["subscribers"] for one in chain] == [1, 1, 1, 0])

    def test_it_keeps_only_its_prefix_and_forwards_what_reaches_beyond(self):
        (node,) = self.cluster()
        node.write("ä/x/1", 1)
        node.write("ä/y", 2)
        wide = self.replica([node], "--prefix=ä/")
        narrow = self.replica([wide], "--prefix=ä/x/")
        session = node.write("b", 3)
        self.assertEqual([narrow.read(key, session) for key in ("ä/x/1", "ä/y", "b")], [(1, "r2"), (2, "r1"), (3, "n1")])
        self.assertEqual([one.metrics()["keys"] for one in (narrow, wide)], [1, 2])
        for request, served_by, count in [({"type": "scan", "prefix": "ä/"}, "r1", 2), ({"type": "scan", "prefix": "ä"}, "n1", 2),
                                          ({"type": "scan"}, "n1", 3), ({"type": "batch_read", "keys": ["ä/y", "b"]}, "n1", 2)]:
            reply = wide.ask(**request, session=session)
            self.assertEqual((reply["served_by"], sum("value" in item for item in reply["items"])), (served_by, count), request)


if __name__ == "__main__":
    unittest.main()
