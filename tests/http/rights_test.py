"""Rights per prefix: every request and route with a restricted access token, at a node and at read replicas."""
import itertools
import json
import re
import signal
import socket
import subprocess
import unittest
import urllib.parse

from loopback import TIMEOUT, wait_for
from rig.nodes import Cluster
from rig.programs import CLIENT
from rig.terminal import Terminal
from rig.web import Events

SHOP = "write:shop/,read:flags/"
# It is in the value of each key outside the rights, and in the names of those that no request names.
SECRET = "SECRET"
LONG = "x" * 3_000
# Beside another application's key, those that are nearly allowed. Only strings have a prefix.
OUTSIDE = ["other/a", "shop", "shop0", "Shop/a", "a/shop/a", ["shop/a"], {"shop/": 1}, 7, None]
UNNAMED = [f"{before}{SECRET}{after}" for before in ("", "flags.", "flags0", "shop.", "shop0", "z") for after in ("", LONG)]
WIDE = ["", "s", "shop", "shop0", "other/"]
NOT_WRITTEN = ["flags/a", "", *OUTSIDE]
INSIDE_RANGES = [{"prefix": "shop/"}, {"prefix": "shop/a"}, {"prefix": "flags/"}, {"start": "shop/", "end": "shop0"},
                 {"start": "shop/a", "end": "shop/z"}]
OUTSIDE_RANGES = [({}, "prefix"), *(({"prefix": prefix}, "prefix") for prefix in WIDE), ({"start": "shop/"}, "end"),
                  ({"end": "shop0"}, "start"), ({"start": "shop", "end": "shop/z"}, "start"), ({"after": "shop/"}, "prefix"),
                  ({"start": "shop/", "end": "shop0\0"}, "end"), ({"start": "flags/", "end": "shop/z"}, "end")]
SCAN_FORMS = [{}, {"reverse": True}, {"count_only": True}, {"keys_only": True, "limit": 1, "meta": True}]
AFTERS = [{"after": ""}, {"after": "zz", "reverse": True}, {"after": "shop/z"}, {"after": "a", "reverse": True}]
SCANS = ([{**range_, **form} for range_ in INSIDE_RANGES for form in SCAN_FORMS + AFTERS],
         [({**range_, **form}, field) for range_, field in OUTSIDE_RANGES for form in SCAN_FORMS])
WATCHES = ([{"prefix": "shop/"}, {"prefix": "flags/a"}, {"key": "shop/a"}],
           [({}, "prefix"), ({"key": ""}, '""'), ({"key": "other/a"}, "other/a"), *(({"prefix": one}, "prefix") for one in WIDE)])
WRITING = [["w", 1], ["w_keep_ttl", 1], ["append", 1], ["add", 1], ["delete"], ["set_ttl", 1], ["set_ttl_if_none", 1]]
TXNS = ([[["r", "flags/a", None], ["if_index", "flags/none", 0], ["w", "shop/n", 1], ["add", "shop/n", 1], ["append", "shop/l", 1],
          ["set_ttl", "shop/n", 600_000], ["set_ttl_if_none", "shop/n", 600_000], ["delete", "shop/n"]]],
        [([["w", "shop/refused", 1], [kind, key, *rest]], key)
         for operations, keys in ((WRITING, NOT_WRITTEN), ([["r", None], ["if_index", 1]], ["", *OUTSIDE]))
         for kind, *rest in operations for key in keys])
BATCHES = [["shop/a", "flags/a", "shop/none"]], [(["shop/a", key], key) for key in ["", *OUTSIDE]]


def compact(key):
    return json.dumps(key, separators=(",", ":"))


def keyed(inside, outside, *forms):
    return [{"key": key, **form} for form in forms for key in inside], [({"key": key, **form}, compact(key)) for form in forms for key in outside]


def listed(field, cases):
    return [{field: one} for one in cases[0]], [({field: one}, compact(key)) for one, key in cases[1]]


def admin_only(**fields):
    return [], [(fields, '"admin"')]


FOR_ALL = [{}], []

# For each type: the fields of requests that must succeed, and of those that must be refused, with what the refusal must name.
REQUESTS = {
    "auth": ([], []),  # each connection begins with it
    "echo": ([{"echo": 1}], []),
    "status": ([{}, {"meta": True}], []),
    "members": FOR_ALL,
    "open": FOR_ALL,
    "fate": ([{"write_id": {"writer": 2, "seq": 1, "tag": "0" * 16}}], []),
    "read": keyed(["shop/a", "flags/a"], OUTSIDE, {}, {"meta": True}),
    "ryw_read": keyed(["shop/a", "flags/a"], OUTSIDE, {"last_write_index": 0, "meta": True, "explain": True}),
    "batch_read": listed("keys", BATCHES),
    "scan": (SCANS[0], [*SCANS[1], ({"start": "shop/", "end": 0}, "end"), ({"start": ["shop/"], "end": ["shop0"]}, "start")]),
    "changes": (WATCHES[0], [*WATCHES[1], ({"key": ["shop/a"]}, "shop/a")]),
    "feed": ([{"kind": "freshness", "prefix": "shop/"}, *({"kind": "subscribe", "prefix": "shop/", "loads": True, "after": after} for after in ("", "shop/a", 7))],
             [({"kind": kind, "loads": True, **prefix}, "prefix") for kind in ("subscribe", "credit", "freshness")
              for prefix in ({}, *({"prefix": one} for one in WIDE))]),
    "write": keyed(["shop/w"], NOT_WRITTEN, {"value": 1}, {"value": 1, "if_exists": True, "ttl_ms": 600_000}),
    "cas": keyed(["shop/w"], NOT_WRITTEN, {"from": 1, "to": 1, "create_if_not_exists": True}),
    "delete": (keyed(["shop/w"], [], {})[0], keyed([], NOT_WRITTEN, {}, {"if_index": 1})[1]),
    "txn": listed("txn", TXNS),
    "add_member": admin_only(node="n2"),
    "remove_member": admin_only(node="n1"),
    "replace_member": admin_only(node="n1", by="n2"),
    "promote": admin_only(node="n1"),
    "demote": admin_only(node="n1"),
    "transfer_leader": admin_only(),
    "backup": admin_only(),
    "set_limit": admin_only(max_data_bytes=1),
}


def strings(keys):
    return [key for key in keys if isinstance(key, str)]


def bodies(cases):
    return listed("body", cases)


READS = keyed(["shop/a", "flags/a"], strings(OUTSIDE), {}, {"headers": {"If-Match": "*"}})
PUTS = keyed(["shop/w"], strings(NOT_WRITTEN), {"body": 1}, {"body": 1, "headers": {"If-Match": "*"}})
DELETES = keyed(["shop/w"], [], {})[0], keyed([], strings(NOT_WRITTEN), {}, {"if_index": 1})[1]

# The same for each route. All fields but `body` and `headers` are parameters.
ROUTES = {
    "GET /v1/keys/{key}": READS,
    "PUT /v1/keys/{key}": PUTS,
    "DELETE /v1/keys/{key}": DELETES,
    "GET /v1/key": READS,
    "PUT /v1/key": PUTS,
    "DELETE /v1/key": DELETES,
    "GET /v1/keys": ([*SCANS[0], *({"prefix": "shop/", "cursor": "1.600." + start, "reverse": reverse} for start in ("", "s", "z") for reverse in (False, True))],
                     [*SCANS[1], ({"cursor": "1.600.shop/"}, "prefix"), ({"after_json": "7"}, "prefix")]),
    "GET /v1/changes": (WATCHES[0], [*WATCHES[1], *(({**fields, "headers": {"Accept": "text/event-stream"}}, named) for fields, named in WATCHES[1])]),
    "POST /v1/batch-read": bodies(BATCHES),
    "POST /v1/txn": bodies(TXNS),
    "POST /v1/clients": ([{"body": {}}], []),
    "PUT /v1/limit": admin_only(body={"max_data_bytes": 1}),
    "GET /v1/backup": admin_only(),
    "GET /v1/replicas": ([], [({}, "all keys")]),
    **dict.fromkeys(["GET /v1/status", "GET /v1/members", "GET /v1/openapi.json", "GET /metrics", "GET /livez", "GET /readyz",
                     "OPTIONS /livez", "OPTIONS /readyz", "OPTIONS /", "GET /", "GET /live.json", "GET /live.css", "GET /live.js"], FOR_ALL),
}


class Lines:
    """A connection of the line protocol."""

    def __init__(self, node, token):
        self.socket = node.tls.wrap_socket(socket.create_connection((node.started.host, node.started.client_port), TIMEOUT),
                                           server_hostname="localhost")
        self.file = self.socket.makefile("rb")
        self.authenticate(token)

    def authenticate(self, token):
        assert self.ask(type="auth", token=token["Authorization"].removeprefix("Bearer "))["type"] == "auth_ok"

    def send(self, msg_id=1, **body):
        self.socket.sendall(json.dumps({"msg_id": msg_id, **body}).encode() + b"\n")

    def next(self):
        return json.loads(self.file.readline() or "null")

    def ask(self, **body):
        self.send(**body)
        return self.next()

    def close(self):
        self.file.close()
        self.socket.close()


class WithCluster:
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1, secure=True)
        cls.addClassCleanup(cls.cluster.close)
        (cls.node,) = cls.cluster.nodes
        cls.tokens = cls.cluster.tokens
        cls.add_token("shop", SHOP)
        cls.since = cls.node.put("flags/a", 1, cls.tokens["write"]).headers["Tidemark-Session"]
        operations = [["w", "shop/a", 1], *(["w", key, SECRET] for key in ["", *OUTSIDE, *UNNAMED])]
        cls.session = cls.node.ask("POST", "/v1/txn", operations, cls.tokens["write"]).session

    @classmethod
    def replica(cls, token, *flags):
        replica = cls.cluster.replica(*flags, token=token)
        wait_for(lambda: replica.get("/readyz").status == 200)
        return replica

    @classmethod
    def add_token(cls, name, access, *replicas):
        cls.cluster.add_token(name, access)
        cls.reload([cls.node, *replicas], lambda server: server.get("/v1/status", cls.tokens[name]).status == 200)
        return cls.tokens[name]

    @staticmethod
    def reload(servers, is_done):
        for server in servers:
            server.process.send_signal(signal.SIGHUP)
            wait_for(lambda server=server: is_done(server))

    def lines(self, node, token):
        lines = Lines(node, token)
        self.addCleanup(lines.close)
        return lines


class Table(WithCluster):
    """`self.token` has the rights SHOP at `self.server`."""

    routes = ROUTES

    def outside(self):
        items = self.node.get("/v1/keys?meta", self.tokens["read"]).json["items"]
        return [item for item in items if not (isinstance(item["key"], str) and item["key"].startswith("shop/") and item["key"] != "shop/refused")]

    def setUp(self):
        self.connection = self.server.connect()
        self.addCleanup(self.connection.close)
        before = self.outside()
        self.addCleanup(lambda: self.assertEqual(self.outside(), before))

    def test_every_request(self):
        lines = self.lines(self.server, self.token)
        self.assertCountEqual(REQUESTS, lines.ask(type="unheard_of")["text"].partition("known: ")[2].split(", "))
        # A replica forwards the first form of a read, and serves the second.
        for common in {}, {"session": self.session["Tidemark-Session"], "max_staleness_ms": 60_000}:
            for kind, (allowed, refused) in REQUESTS.items():
                since = {"since": self.since} if kind == "changes" else {}
                for fields, named in [*((one, None) for one in allowed), *refused]:
                    with self.subTest(kind=kind, fields=fields, common=common):
                        reply = lines.ask(type=kind, **fields, **common, **since)
                        self.assertNotIn(SECRET, json.dumps(reply))
                        if named is None:
                            self.assertNotEqual(reply["type"], "error", reply)
                            self.assert_only_inside(reply)
                        else:
                            self.assertEqual(reply.get("code"), 10, reply)
                            self.assertIn(named, reply["text"])
                            self.assertLessEqual(set(reply), {"type", "in_reply_to", "code", "text", "reason", "key", "prefixes"})

    def assert_only_inside(self, reply):
        for item in [*reply.get("items", []), *reply.get("changes", []), *reply.get("keys", [])]:
            self.assertRegex(item["key"], "^(shop|flags)/")
        self.assertRegex(reply.get("next", "shop/"), "^(shop|flags)/")

    def ask(self, route, session, body=None, headers=None, **parameters):
        method, path = route.split()
        if "{key}" in path:
            path = path.replace("{key}", urllib.parse.quote(parameters.pop("key"), safe=""))
        query = urllib.parse.urlencode({name: str(value).lower() if isinstance(value, bool) else value for name, value in parameters.items()})
        return self.server.ask(method, path + ("?" + query if query else ""), body, {**self.token, **session, **(headers or {})}, self.connection)

    def test_every_route(self):
        served = re.findall(r"[A-Z]+ /[^,]*", self.server.get("/v2").json["detail"].partition("known: ")[2])
        self.assertIn("GET /v1/keys", served)
        self.assertEqual(set(served) - set(ROUTES), set())
        for session in {}, self.session:
            for route in served:
                allowed, refused = self.routes[route]
                since = {"since": self.since} if route == "GET /v1/changes" else {}
                for fields, named in [*((one, None) for one in allowed), *refused]:
                    with self.subTest(route=route, fields=fields, session=session):
                        response = self.ask(route, session, **fields, **since)
                        self.assertNotIn(SECRET, f"{response.headers}{response.body}")
                        self.assertEqual(response.status, 200 if named is None else 403, response.body)
                        if named is not None:
                            self.assertEqual((response.json["reason"], response.json["effect"]), ("access_denied", "none"))
                            self.assertIn(named, response.json["detail"])
                            self.assertFalse({"ETag", "Tidemark-Session", "Tidemark-Ttl-Ms"} & set(response.headers))
                        elif route in ("GET /v1/keys", "GET /v1/changes", "POST /v1/batch-read"):
                            self.assert_only_inside(response.json)

    def test_the_empty_key_is_answered_like_a_missing_one(self):
        lines = self.lines(self.server, self.token)
        token = self.session["Tidemark-Session"]
        for fields in ({"type": kind, "meta": meta, "session": token, **bound} for kind in ("read", "ryw_read") for meta in (False, True)
                       for bound in ({"max_staleness_ms": 0}, {"max_staleness_ms": 0, "prefer_follower": False})):
            hidden, missing = (lines.ask(key=key, **fields) for key in ("", "shop/none"))
            if self.server is not self.node:  # a replica may serve either read after a wait, or forward it
                for name in "served_by", "reason", "follower_applied_index", "waited_ms":
                    hidden[name] = missing[name] = None
            self.assertEqual(hidden, {**missing, "text": missing["text"].replace("shop/none", "")})
            self.assertEqual((hidden["code"], "session" in hidden), (20, True))
            foreign = lines.ask(key="", **{**fields, "session": "00000001:1:1:00000001"})
            self.assertEqual(foreign["reason"], "token_other_cluster")
        for route, headers in ("GET /v1/key", {}), ("GET /v1/keys/{key}", {"If-None-Match": "*"}), ("GET /v1/key", {"If-Match": '"1"'}):
            response = self.ask(route, self.session, headers=headers, key="")
            self.assertEqual((response.status, response.json["mod_index"], response.headers["ETag"]), (404, 0, None))
            self.assertIn("Tidemark-Session", response.headers)

    def test_pages_get_past_long_keys(self):
        keys = [f"shop/long/{LONG}{i}" for i in range(3)]
        self.server.ask("POST", "/v1/txn", [["w", key, 1] for key in keys], self.token)
        for query, expected in ("prefix=shop/long/", keys), ("start=shop/long/&end=shop/long0&reverse", keys[::-1]):
            found, url = [], f"/v1/keys?{query}&limit=1"
            while url:
                page = self.server.get(url, self.token).json
                found += [item["key"] for item in page["items"]]
                url = page.get("next_url")
            self.assertEqual(found, expected)

    def test_the_id_of_another_clients_write_does_not_show_what_it_has_read(self):
        owner, lines = self.lines(self.node, self.tokens["write"]), self.lines(self.server, self.token)
        opened = owner.ask(type="open")
        once, read = {"client": opened["client"], "seq": 1, "key": opened["key"]}, [["r", "other/a", None]]
        self.assertEqual(owner.ask(type="txn", txn=read, once=once)["txn"], [["r", "other/a", SECRET]])
        self.assertEqual(lines.ask(type="txn", txn=read, once=once)["reason"], "access_denied")
        self.assertEqual(lines.ask(type="txn", txn=[["r", "shop/a", None]], once=once)["reason"], "seq_reused")
        fate = lines.ask(type="fate", write_id={"writer": opened["client"], "seq": 1, "key": opened["key"]})
        self.assertEqual(set(fate), {"type", "in_reply_to", "outcome", "commit_index"})


class AtANode(Table, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server, cls.token = cls.node, cls.tokens["shop"]


class AtAReplica(Table, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server, cls.token = cls.replica("write"), cls.tokens["shop"]


class AtAReplicaWhoseOwnTokenIsRestricted(Table, unittest.TestCase):
    routes = ROUTES | {"GET /v1/replicas": FOR_ALL}  # all replicas below it are within its prefix

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server, cls.token = cls.replica("shop", "--prefix", "shop/"), cls.tokens["write"]


class CommandLine(WithCluster, unittest.TestCase):
    def start(self, *words, launch=subprocess.Popen, **streams):
        folder = self.cluster.dir
        command = [CLIENT, "--connect", self.node.started.client, "--timeout-ms", "60000",
                   "--ca", folder / "certs/client-ca.pem", "--token-file", folder / "shop.token", *words]
        return self.enterContext(launch(command, env={"HOME": str(folder), "TERM": "xterm", "NO_COLOR": "1"}, **streams))

    def test_tab_completes_the_keys_that_the_token_may_read(self):
        terminal = self.start(launch=Terminal)
        shown = ""
        for typed, expected in ("", r"@\d+> "), ("get s\t", "shop/a "), ("\x15get shop/\t", "a "), ("\x15get \t", r"flags/a\s+shop/a"):
            terminal.press(typed)
            shown += terminal.until(expected)
        self.assertNotIn(SECRET, shown)

    def test_watch_blames_a_foreign_position_and_not_the_rights(self):
        client = self.start("watch", "shop/", "--since", "00000001:1:1:00000001", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertIn(b"--since is no position", client.stdout.read())


class Reloads(WithCluster, unittest.TestCase):
    def change(self, name, access, servers, status=403):
        """Keeps the secret, or removes the line if `access` is None. Waits until a read of flags/ gets this status."""
        file = self.cluster.dir / "tokens"
        changed = re.sub(rf"(?m)^{name} \S+", f"{name} {access}" if access else "#", file.read_text())
        file.with_suffix(".new").write_text(changed)
        file.with_suffix(".new").replace(file)
        self.reload(servers, lambda server: server.get("/v1/keys/flags/a", self.tokens[name]).status == status)

    def test_any_text_can_be_a_prefix(self):
        prefixes = {"a%20b%2Cc": "a b,c", "sess:": "sess:", "größe/😀": "größe/😀", "%c3%bf": "ÿ", "%22\\%0A%00": '"\\\n\0', "100%25%2A": "100%*",
                    "#": "#", "%7F": "\x7f", "q!": "q!"}
        lines = self.lines(self.node, self.add_token("odd", ",".join("write:" + one for one in prefixes)))
        for prefix in prefixes.values():
            for key, kind in (prefix, "write_ok"), (prefix + "x", "write_ok"), (prefix[:-1], "error"), (prefix[:-1] + chr(ord(prefix[-1]) + 1), "error"):
                self.assertEqual(lines.ask(type="write", key=key, value=1)["type"], kind, key)
            self.assertEqual(lines.ask(type="scan", prefix=prefix)["count"], 2)
        self.assertEqual(lines.ask(type="scan", start="q!", end='q"')["count"], 2)
        self.assertEqual(lines.ask(type="scan")["prefixes"], sorted(prefixes.values()))

    def test_a_token_may_read_all_keys_and_write_some(self):
        lines = self.lines(self.node, self.add_token("mixed", "read:*,write:shop/"))
        self.assertEqual([lines.ask(type="read", key=key)["value"] for key in ("", 7)], [SECRET] * 2)
        self.assertEqual(lines.ask(type="scan", prefix="", limit=1, keys_only=True)["items"], [{"key": ""}])
        self.assertEqual([lines.ask(type="write", key=key, value=1).get("reason") for key in ("shop/a", "", 7)], [None, "access_denied", "access_denied"])

    def test_a_token_without_a_prefix_to_write_appends_nothing(self):
        lines = self.lines(self.node, self.add_token("reader", "read:flags/,read:flags/a"))
        for request in {"type": "open"}, {"type": "txn", "txn": [["r", "flags/a", None]]}:
            refused = lines.ask(**request)
            self.assertEqual((refused["reason"], refused["prefixes"]), ("access_denied", ["flags/"]))

    def waiting(self, server, token, prefix="flags/"):
        """Returns a connection with a watch and one with a feed. On both, request 2 waits for a change."""
        watch, feed = self.lines(server, token), self.lines(server, token)
        since = watch.ask(type="changes", prefix=prefix)["since"]
        watch.send(2, type="changes", prefix=prefix, since=since, max_wait_ms=60_000)
        self.assertEqual(feed.ask(type="feed", kind="subscribe", prefix=prefix)["type"], "feed_ok")
        feed.send(2, type="feed", kind="credit", prefix=prefix)
        for lines in watch, feed:
            self.assertEqual(lines.ask(type="echo", echo=1)["type"], "echo_ok")
        return watch, feed

    def test_narrowing_a_token_ends_its_watches_and_feeds(self):
        replica = self.replica("write")
        for name, before, after in ("fewer", SHOP, "write:shop/"), ("all", "write", "write:shop/"), ("revoked", SHOP, None):
            token = self.add_token(name, before, replica)
            connections = [lines for server in (self.node, replica) for lines in self.waiting(server, token)]
            streams = [Events(server, "prefix=flags/", token) for server in (self.node, replica)]
            self.change(name, after, [self.node, replica], 403 if after else 401)
            for lines in connections:
                ended = lines.next()
                self.assertEqual((ended["in_reply_to"], ended["reason"]), (2, "access_denied"))
            session = self.node.put("flags/a", SECRET, self.tokens["write"]).session
            replica.get("/v1/keys/flags/a", {**self.tokens["write"], **session})
            for lines in connections:
                if after is None:
                    self.assertEqual([lines.next()["reason"], lines.next()], ["access_denied", None])
                else:
                    self.assertEqual(lines.ask(type="read", key="shop/a")["value"], 1)
            for stream in streams:
                self.addCleanup(stream.close)
                self.assertEqual([stream.next_but_keep_alives()["data"]["reason"], stream.next()], ["access_denied", None])

    def test_a_watch_does_not_outlive_the_token_with_which_it_began(self):
        watch, _ = self.waiting(self.node, self.tokens["shop"])
        narrow = self.add_token("narrow", "write:shop/")
        watch.send(type="auth", token=narrow["Authorization"].removeprefix("Bearer "))
        self.assertEqual([watch.next()["reason"], watch.next()["type"]], ["access_denied", "auth_ok"])

    def test_a_further_prefix_applies_at_once_and_ends_no_watch(self):
        token = self.add_token("growing", "read:shop/")
        watch, _ = self.waiting(self.node, token, "shop/")
        stream = Events(self.node, "prefix=shop/", token)
        self.addCleanup(stream.close)
        kept = self.node.connect()
        self.addCleanup(kept.close)
        self.assertEqual(self.node.ask("GET", "/v1/keys/flags/a", None, token, kept).status, 403)
        self.change("growing", "read:shop/,read:flags/", [self.node], 200)
        wait_for(lambda: self.node.ask("GET", "/v1/keys/flags/a", None, token, kept).status == 200)
        self.node.put("shop/b", 2, self.tokens["write"])
        self.assertEqual(watch.next()["changes"][0]["key"], "shop/b")
        self.assertEqual(stream.next_but_keep_alives()["data"]["changes"][0]["key"], "shop/b")

    def test_a_change_of_rights_ends_an_event_stream_only_if_it_narrows_them(self):
        rising = ["read:flags/", "read", "read:*,write:shop/", "write", "admin"]
        changes = [*((before, after, False) for before, after in itertools.combinations(rising, 2)),
                   *((before, after, True) for after, before in itertools.pairwise(rising) if before != "write"),
                   ("read", "write:flags/", True)]
        for number, (before, after, ends) in enumerate(changes):
            with self.subTest(before=before, after=after):
                stream = Events(self.node, "prefix=flags/", self.add_token(f"changed{number}", before))
                self.addCleanup(stream.close)
                self.change(f"changed{number}", after, [])
                self.add_token(f"later{number}", "read")  # waits for the reload
                if not ends:
                    self.node.put("flags/b", number, self.tokens["write"])
                self.assertEqual(stream.next_but_keep_alives()["event"], "problem" if ends else "message")

    def test_a_replica_drops_the_copy_that_its_token_may_not_read_any_more(self):
        self.add_token("edge", SHOP)
        replica = self.replica("edge", "--prefix", "flags/")
        reader = {**self.tokens["read"], **self.session}
        self.assertEqual(replica.get("/v1/keys/flags/a", reader).status, 200)
        self.change("edge", "write:shop/", [self.node])
        wait_for(lambda: "has no copy" in replica.get("/readyz").body.decode())
        wait_for(lambda: 'prefix: "flags/" reaches outside' in replica.get("/readyz").json["detail"])
        self.assertIn(replica.get("/v1/keys/flags/a", reader).status, (403, 503))


if __name__ == "__main__":
    unittest.main()
