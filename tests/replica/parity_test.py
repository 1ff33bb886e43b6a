"""One table of requests and client commands runs at a member that follows and at a read replica."""
import json
import os
import re
import subprocess
import unittest

from fleet import FleetTest, as_text
from loopback import wait_for
from rig.programs import CLIENT

# The intended differences. These fields say who has answered, and what that process has measured.
OWN_VALUES = {"served_by", "text", "waited_ms", "round_trip_us", "entries_per_second", "expected_wait_us", "expected_redirect_us"}
# Each write is a log entry of its own.
OWN_ENTRY = {"commit_index", "index", "follower_applied_index", "client", "key", "token", "session"}
# A replica does not forward administration.
REFUSED_REQUESTS = [{"type": "backup"}, {"type": "transfer_leader", "to": "n1"}, {"type": "set_limit", "max_data_bytes": 0},
                    {"type": "add_member", "node": "n1"}, {"type": "replace_member", "node": "n8", "by": "n9"},
                    *({"type": change, "node": "n9"} for change in ("remove_member", "promote", "demote"))]
REFUSED_COMMANDS = ["backup saved", "transfer n1", "limit 2000000"]
# These describe the process that is asked, so only the given fields must agree.
DESCRIBING_REQUESTS = [({"type": "status"}, ["cluster", "applied_index", "data_bytes", "max_data_bytes"]),
                       ({"type": "status", "meta": True}, ["level", "data_bytes", "max_data_bytes"]),
                       ({"type": "feed", "kind": "replicas"}, ["position", "level"])]
DESCRIBING_COMMANDS = ["status", "ping", "health", "replicas", "session"]

# These leave the keys as they have found them.
WRITES = [{"type": "write", "key": "w", "value": 1}, {"type": "cas", "key": "w", "from": 1, "to": 2},
          {"type": "cas", "key": "w", "from": 1, "to": 3}, {"type": "txn", "txn": [["r", "w", None]]},
          {"type": "delete", "key": "w"}, {"type": "delete", "key": "w"}, {"type": "open"},
          {"type": "fate", "write_id": {"writer": 1, "seq": 1, "key": "ce54df8f78199f01"}}]
WRITING_COMMANDS = ["write w 1", "cas w 1 2", "increment w", "txn r w", "take w", "delete w", "import keys", "delete-prefix w",
                    "lock w -- true", "fate 1 1 ce54df8f78199f01"]
COMMANDS = ["get a/x", "get missing", "read a/x", "read missing", "mget a/x missing", "keys a/", "scan a/", "count a/",
            "watch a/ --since {since} --limit 1", "export", "members", "help"]


def comparable(value, own=OWN_VALUES):
    """Keeps the order of the fields."""
    if isinstance(value, dict):
        return [(name, None if name in own else comparable(field, own)) for name, field in value.items()]
    return [comparable(item, own) for item in value] if isinstance(value, list) else value


def requests(since, session):
    reads = [{"type": "ryw_read", "key": "a/x"}, {"type": "ryw_read", "key": "missing"}, {"type": "scan", "prefix": "a/"},
             {"type": "batch_read", "keys": ["a/x", "missing"]}, {"type": "changes", "prefix": "a/", "since": since},
             {"type": "changes", "key": "a/x"}, {"type": "read", "key": "a/x"}, {"type": "read", "key": "missing"}]
    options = [{}, {"meta": True}, {"explain": True}, {"prefer_follower": False, "explain": True},
               {"linearizable": True, "if_behind": "wait"}, {"max_staleness_ms": 600_000, "if_behind": "wait"},
               {"max_staleness_ms": 600_000, "stale_if_error_ms": "any", "if_behind": "wait"}, {"max_staleness_ms": -1},
               {"session": {}}, {"session": as_text(since)}, {"session": session | {"stamp": "0badcafe"}, "explain": True},
               {"session": session | {"cluster": "0badcafe"}}, {"session": session | {"index": 10**6}},
               {"session": session | {"index": 10**6}, "if_behind": "fail", "explain": True},
               {"last_write_index": 10**6, "if_behind": "redirect", "explain": True}]
    yield from (read | {"session": session} | option for read in reads for option in options)
    yield from [{"type": "members"}, {"type": "echo", "echo": [1]}, {"type": "scan", "limit": 0}, {"type": "nothing"},
                {"type": "auth", "token": "x"}]


class Parity(FleetTest):
    maxDiff = None

    def setUp(self):
        super().setUp()
        leader, self.follower = self.cluster(learners=1)
        limited = leader.ask(type="set_limit", max_data_bytes=1_000_000, session={})
        self.follower.read("a/x", limited["session"])
        self.sidecar = self.replica([self.follower])
        self.since = leader.write("a/x", 1)
        self.session = leader.write("a/y", [2])
        for one in self.follower, self.sidecar:
            wait_for(lambda one=one: one.ask(type="status")["applied_index"] == self.session["index"])

    def run_at(self, at, command):
        words = command.format(since=as_text(self.since)).split()
        return subprocess.run([os.path.abspath(CLIENT), "--connect", at.client, "--session", as_text(self.session), *words],
                              capture_output=True, text=True, check=False, cwd=self.dir)

    def result(self, at, command, own=OWN_VALUES):
        done = self.run_at(at, "--json " + command)
        self.assertIn(done.returncode, (0, 1), done)
        return done.returncode, comparable([json.loads(line) for line in done.stdout.replace('"r1"', '"n2"').splitlines()], own)

    def test_the_tables_have_every_request_and_command(self):
        known = self.follower.ask(type="nothing")["text"].partition("known: ")[2].split(", ")
        tried = [*requests(self.since, self.session), *WRITES, *REFUSED_REQUESTS, *(one for one, _ in DESCRIBING_REQUESTS)]
        self.assertEqual({request["type"] for request in tried}, {*known, "nothing"})
        listed = subprocess.check_output([CLIENT, "--help"], text=True).partition("Everyday commands:")[2]
        commands = COMMANDS + WRITING_COMMANDS + REFUSED_COMMANDS + DESCRIBING_COMMANDS
        self.assertEqual({command.split()[0] for command in commands}, set(re.findall(r"^  ([a-z]\S*)", listed, re.MULTILINE)))

    def test_requests_get_the_same_replies(self):
        both = self.sidecar, self.follower
        for request in requests(self.since, self.session):
            with self.subTest(request):
                self.assertEqual(*(comparable(at.ask(**request)) for at in both))
        for request, fields in DESCRIBING_REQUESTS:
            with self.subTest(request):
                self.assertEqual(*([at.ask(**request)[field] for field in fields] for at in both))
        self.assertEqual([at.ask(type="status")["role"] == "replica" for at in both], [True, False])
        self.assertEqual(*(comparable([at.ask(**write) for write in WRITES], OWN_VALUES | OWN_ENTRY) for at in both))
        for request in REFUSED_REQUESTS:
            self.assertEqual([at.ask(**request).get("code") == 10 for at in both], [True, False], request)

    def test_a_replica_that_has_reached_no_upstream_does_not_know_the_limit(self):
        self.follower.kill()
        replica = self.replica([self.follower], ready=False)
        for command in "limit", "--json limit":
            done = self.run_at(replica, command)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn("does not know the limit", done.stdout + done.stderr)

    def test_commands_give_the_same_results(self):
        both = self.sidecar, self.follower
        for command in COMMANDS:
            with self.subTest(command):
                results = [self.result(at, command) for at in both]
                self.assertTrue(results[0][1])
                self.assertEqual(*results)
        for at in both:
            with self.subTest(at.name):
                self.assertIn("limit: 1000000", self.run_at(at, "limit").stdout)
        for command in DESCRIBING_COMMANDS:
            self.assertEqual([self.run_at(at, command).returncode for at in both], [0, 0], command)
        (self.dir / "keys").write_text('{"key": "w", "value": 1}\n')
        self.assertEqual(*([self.result(at, command, OWN_VALUES | OWN_ENTRY) for command in WRITING_COMMANDS] for at in both))
        for command in REFUSED_COMMANDS:
            self.assertEqual([self.run_at(at, command).returncode for at in both], [1, 0], command)


if __name__ == "__main__":
    unittest.main()
