"""One table of requests and client commands runs at a member that follows and at a read replica."""
import json
import subprocess
import unittest

from fleet import CLIENT, FleetTest, as_text
from loopback import wait_for

# The intended differences. These fields say who has answered, and what that process has measured.
OWN_VALUES = {"served_by", "text", "waited_ms", "round_trip_us", "entries_per_second", "expected_wait_us", "expected_redirect_us"}
# A replica describes itself, and does not forward administration.
ONLY_AT_A_REPLICA = [({"type": "status"}, "role", "replica"), ({"type": "backup"}, "code", 10),
                     ({"type": "transfer_leader", "to": "n1"}, "code", 10), ({"type": "set_limit", "max_data_bytes": 0}, "code", 10)]

COMMANDS = ["get a/x", "get missing", "read a/x", "read missing", "scan a/", "count a/", "members"]


def comparable(value):
    """Keeps the order of the fields."""
    if isinstance(value, dict):
        return [(name, None if name in OWN_VALUES else comparable(field)) for name, field in value.items()]
    return [comparable(item) for item in value] if isinstance(value, list) else value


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
    yield from [{"type": "members"}, {"type": "echo", "echo": [1]}, {"type": "scan", "limit": 0}, {"type": "nothing"}]


class Parity(FleetTest):
    maxDiff = None

    def setUp(self):
        super().setUp()
        leader, self.follower = self.cluster(learners=1)
        self.sidecar = self.replica([self.follower])
        self.since = leader.write("a/x", 1)
        self.session = leader.write("a/y", [2])
        for one in self.follower, self.sidecar:
            wait_for(lambda one=one: one.ask(type="status")["applied_index"] == self.session["index"])

    def test_requests_get_the_same_replies(self):
        for request in requests(self.since, self.session):
            with self.subTest(request):
                self.assertEqual(comparable(self.sidecar.ask(**request)), comparable(self.follower.ask(**request)))
        for request, field, value in ONLY_AT_A_REPLICA:
            self.assertEqual(self.sidecar.ask(**request)[field], value)
            self.assertNotEqual(self.follower.ask(**request).get(field), value)

    def test_commands_give_the_same_results(self):
        def result(at, command):
            done = subprocess.run([CLIENT, "--connect", at.client, "--session", as_text(self.session), "--json", *command.split()],
                                  capture_output=True, text=True, check=False)
            self.assertTrue(done.stdout, done)
            return done.returncode, comparable([json.loads(line) for line in done.stdout.replace('"r1"', '"n2"').splitlines()])

        for command in COMMANDS:
            with self.subTest(command):
                self.assertEqual(result(self.sidecar, command), result(self.follower, command))


if __name__ == "__main__":
    unittest.main()
