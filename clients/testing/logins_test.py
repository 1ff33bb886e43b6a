"""The experiment of logins.py in small."""

import os
import unittest

from logins import APPS, Browser, Site, run_experiment
from stack import Cluster, Stack


class Logins(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.cluster = Cluster(self.stack, os.environ["NODE_PROGRAM"], delay=0.010)
        self.cluster.settle()

    def test_a_follower_without_the_login_does_not_lose_it_even_without_the_token(self):
        for framework in APPS:
            with self.subTest(framework):
                site = Site(self.stack, self.cluster, framework, bound_ms=3_600_000)
                first, second = site.workers
                # Now n3 knows that it is within the bound.
                early = Browser(forgets_token=True)
                early.request(first, "POST", "/login/9")
                self.cluster.link.delay = 0
                self.cluster.settle()
                self.assertEqual(early.request(second, "GET", "/me"), "9")
                self.cluster.link.flows.clear()
                seen = []
                for forgets in True, False:
                    user = Browser(forgets)
                    # haproxy takes turns, so the second worker gets each second request.
                    self.assertEqual(user.request(site.port, "POST", "/login/1"), "moved")
                    seen.append(user.request(site.port, "GET", "/me"))
                self.cluster.link.flows.set()
                self.assertEqual(seen, ["1", "1"])

    def test_no_login_is_lost_and_logouts_hold_while_nodes_are_killed(self):
        for framework in APPS:
            with self.subTest(framework):
                site = Site(self.stack, self.cluster, framework)
                counts, kills = run_experiment(self.cluster, site, logins=60, forgets_token=False, pause=0.3)
                self.assertEqual(counts, {"kept": 60})
                self.assertGreater(kills, 0)


if __name__ == "__main__":
    unittest.main()
