"""At a lazy replica, an application that loses a session token fails every time, and a correct one never."""

import contextlib
import pathlib
import sys
import unittest
import urllib.request

import tidemark
from loopback import Node, Stack, start_cluster, wait_for

CLIENTS = pathlib.Path(__file__).resolve().parents[1]
APPS = {"django": [sys.executable, CLIENTS / "python/tests/mistakes_app.py"],
        "express": ["node", CLIENTS / "js/tests/mistakes_app.js"]}
RUNS = 100


class Mistakes(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        [node] = start_cluster(self.stack, 1, "--in-memory")
        self.replica = Node(self.stack, "r1")
        self.replica.start_replica([node.client], "--lazy")
        wait_for(self.is_ready)

    def get(self, port, path):
        with self.browser.open(f"http://127.0.0.1:{port}/{path}") as response:
            return response.read().decode()

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.get(self.replica.http_port, "readyz")

    def test_each_mistake_fails_all_runs_and_correct_code_none(self):
        for framework, command in APPS.items():
            port = self.stack.port()
            self.stack.start([*command, port, self.replica.http], port)
            for mistake, view in ("pool", "show"), ("new", "show"), ("job", "work"), ("none", "show"), ("none", "work"):
                passed = 0
                for run in range(RUNS):
                    path = f"{mistake}/{framework}-{mistake}-{view}-{run}"
                    self.get(port, f"write/{path}")
                    passed += self.get(port, f"{view}/{path}") == "note"
                self.assertEqual(passed, RUNS if mistake == "none" else 0, (framework, mistake, view))
        self.assertIn(f"r1: {6 * RUNS}\n", self.get(self.replica.http_port, "lazy-report"))

    def test_locks_and_mirrors_work_and_hide_no_mistake(self):
        db = tidemark.Client(self.replica.http)
        db.put("flags/early", 1)
        with contextlib.closing(db.mirror("flags/", assume_new=True)) as flags, db.lock("lock", ttl=60):
            db.put("flags/late", 2)
            wait_for(lambda: flags.get("flags/late") == 2)
            self.assertEqual(flags.get("flags/early"), 1)
        self.assertIsNone(db.get("flags/early", session=tidemark.Session("new")))


if __name__ == "__main__":
    unittest.main()
