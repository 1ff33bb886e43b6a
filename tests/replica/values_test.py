"""Stored JSON passes through HTTP replies and the feed unchanged, and a replica stores the same bytes as a node."""
import contextlib
import json
import socket
import unittest

from fleet import NEW, FleetTest, as_text
from rig.links import line_proxy
from rig.web import Events

STORED = '{"a":[1.5,null,{"value":[]}],"b":"ü, \\"x\\": y"}'.encode()
VALUE = json.loads(STORED)


class Values(FleetTest):
    def test_http_replies_have_the_stored_text(self):
        (node,) = self.cluster()
        since = "since=" + as_text(node.write("earlier", 0))
        replica = self.replica([node])
        replica.read("x", node.write("x", VALUE))
        for web in node.web, replica.web:
            for reply in (web.get("/v1/keys"), web.get("/v1/changes?" + since),
                          web.ask("POST", "/v1/batch-read", {"keys": ["x"]}),
                          web.ask("POST", "/v1/txn", {"txn": [["r", "x", None]]})):
                self.assertIn(STORED, reply.body)
            with contextlib.closing(Events(web, since)) as events:
                self.assertIn(STORED, next(line for line in events.response if line.startswith(b"data:")))

    def test_on_the_line_protocol_only_the_feed_has_no_spaces_in_values(self):
        (node,) = self.cluster()
        node.write("x", VALUE)
        spaced = json.dumps(VALUE, ensure_ascii=False).encode()
        for one in node, self.replica([node]):
            with socket.create_connection((one.host, one.client_port)) as link, link.makefile("rb") as replies:
                for request, text in [({"type": "scan"}, spaced), ({"type": "txn", "txn": [["r", "x", None]]}, spaced),
                                      ({"type": "feed", "kind": "subscribe", "loads": True}, STORED)]:
                    link.sendall(json.dumps(request | {"msg_id": 1}).encode() + b"\n")
                    self.assertIn(text, replies.readline())

    def test_a_replica_stores_the_same_bytes_however_its_upstream_spells_them(self):
        def spelled(order, **how):
            def rewrite(line):
                reply = json.loads(line, object_pairs_hook=lambda members: dict(order(members)))
                return json.dumps(reply, **how).encode() + b"\n"
            return line_proxy(self, node, rewrite)

        (node,) = self.cluster()
        node.write("loaded", [VALUE])
        replicas = [self.replica([upstream]) for upstream in (
            node, spelled(list, ensure_ascii=False), spelled(list, separators=",:"),
            spelled(reversed, ensure_ascii=False, separators=",:"))]
        node.ask(type="txn", txn=[["append", "loaded", VALUE]])
        session = node.write("changed", [VALUE, VALUE])
        for replica in replicas:
            for key in "loaded", "changed":
                read = replica.web.get(f"/v1/keys/{key}?if_behind=wait", {"Tidemark-Session": as_text(session)})
                self.assertEqual((read.body, read.headers["Tidemark-Served-By"]),
                                 (b"[%s,%s]\n" % (STORED, STORED), replica.name))

    def test_a_replica_refuses_malformed_values_and_loads_again(self):
        (node,) = self.cluster()
        node.write("x", VALUE)
        texts = [STORED, b'{"a":1,"a":1}', b'["\xff"]', b"[1,]"]
        upstream = line_proxy(self, node, lambda line: line.replace(STORED, texts.pop()) if texts and STORED in line else line)
        replica = self.replica([upstream])
        self.assertEqual((texts, replica.web.get("/v1/keys/x", NEW).body), ([], STORED + b"\n"))

    def test_keys_are_compressed_only_for_a_subscriber_that_asks(self):
        (node,) = self.cluster()
        values = {f"session/{number}": {"user": number, "name": "Zoë " * 50} for number in range(3_000)}
        for first in range(0, 3_000, 1_000):
            node.ask(type="txn", txn=[["w", *item] for item in list(values.items())[first:first + 1_000]])
        session = node.write("last", 1)
        received = []

        def note_size(reply):
            received.append(len(reply))
            return reply

        replica = self.replica([line_proxy(self, node, note_size)])
        self.assertLess(sum(received), 200_000, "the values have 800 kB")
        page = replica.ask(type="scan", prefix="session/", limit=3_000, session=session, if_behind="wait")
        self.assertEqual((page["served_by"], {item["key"]: item["value"] for item in page["items"]}), ("r1", values))
        for upstream in node, replica:
            self.assertEqual(upstream.ask(type="feed", kind="subscribe", loads=True)["type"], "feed_ok")


if __name__ == "__main__":
    unittest.main()
