"""Today's Python and JavaScript packages have the names of the releases, and use their web sessions and locks."""

import unittest
import urllib.parse

import offered
from nodes import Served
from packages import SITES, run_script, visit
from samples import HERE, NODE, InFolder


class Package(InFolder):
    def expect_names(self, listing, script):
        today = run_script(script)
        for release in "1d17fce3", "ab4b5c65", "b30c5f9d", "426d0031", "fbbc2ba5", "316dc22c", "e8bb32c7":
            released = offered.load(HERE / release / listing)
            self.assertGreater(len(released), 10)
            self.assertEqual(offered.dropped(released, today), {})

    def expect_same_lock_keys(self, release, script):
        known = self.unpack(f"{release}/lock")
        with Served(NODE, self.folder, ["n1"], http=True) as cluster:
            cluster.start_all()
            attempt = script, cluster.address("n1", "http"), known["name"]
            self.assertEqual(run_script(*attempt), {})
            self.assertEqual(cluster.call("n1", **known["release"])["type"], "delete_ok")
            self.assertIsInstance(run_script(*attempt)["holder"], str)
            self.assertEqual(cluster.call("n1", type="scan")["items"], [])

    def expect_sessions(self, release, site, sample="web", compact=False):
        known = self.unpack(f"{release}/{sample}")
        cookies, session = known[site]["cookies"], known[site]["session"]
        with Served(NODE, self.folder, ["n1"], http=True) as cluster:
            cluster.start_all()
            endpoint = cluster.address("n1", "http")
            # The packages accept each other's cookie.
            for cookie in (known[one]["cookies"]["tidemark"] for one in SITES if one in known):
                found = visit(site, endpoint, cookies | {"tidemark": cookie}, {})
                self.assertEqual((found["session"], found["token"]), (session, cookie.partition(".")[0]))
            visit(site, endpoint, cookies, {"theme": "light", "new": 1}, compact=compact)
            self.assertEqual(visit(site, endpoint, cookies, {})["session"], session | {"theme": "light", "new": 1})
            stolen = dict(cookies)
            visit(site, endpoint, cookies, None)
            self.assertEqual(visit(site, endpoint, stolen | {"tidemark": cookies["tidemark"]}, {})["session"], {})

    def expect_move_to_go_on(self, release, site, more_sessions=None):
        browsers = self.unpack(f"{release}/moving")[site]
        with Served(NODE, self.folder, ["n1"], http=True) as cluster:
            cluster.start_all()
            found = {user: visit(site, cluster.address("n1", "http"), cookies, {}, move=(self.folder / "old", 2))["session"]
                     for user, cookies in browsers.items()}
        self.assertEqual(found, {"copied": {"user": "copied", "theme": "dark"}, "ended": {}, "idle": {"user": "idle"},
                                 **(more_sessions or {})})


class Python(Package):
    def test_names(self):
        self.expect_names("python.txt", "python_names.py")

    def test_the_markers_of_a_move_of_0_8_still_count(self):
        self.expect_move_to_go_on("316dc22c", "django")

    def test_the_markers_of_a_move_of_0_9_still_count(self):
        self.expect_move_to_go_on("e8bb32c7", "django", {"saved": {"user": "saved", "theme": "dark"}, "ended in an outage": {}})

    def test_django_sessions(self):
        self.expect_sessions("1d17fce3", "django")

    def test_django_sessions_of_0_4(self):
        self.expect_sessions("ab4b5c65", "django")

    def test_a_lock_excludes_one_of_0_4(self):
        self.expect_same_lock_keys("ab4b5c65", "python_lock.py")

    def test_django_sessions_of_0_5(self):
        self.expect_sessions("b30c5f9d", "django")

    def test_a_lock_excludes_one_of_0_5(self):
        self.expect_same_lock_keys("b30c5f9d", "python_lock.py")

    def test_django_sessions_of_0_6(self):
        self.expect_sessions("426d0031", "django")

    def test_a_lock_excludes_one_of_0_6(self):
        self.expect_same_lock_keys("426d0031", "python_lock.py")

    def test_django_sessions_of_0_7(self):
        self.expect_sessions("fbbc2ba5", "django")

    def test_django_sessions_of_0_8(self):
        self.expect_sessions("316dc22c", "django")

    def test_a_lock_excludes_one_of_0_7(self):
        self.expect_same_lock_keys("fbbc2ba5", "python_lock.py")

    def test_a_lock_excludes_one_of_0_8(self):
        self.expect_same_lock_keys("316dc22c", "python_lock.py")

    def test_django_sessions_of_0_9(self):
        self.expect_sessions("e8bb32c7", "django")

    def test_a_lock_excludes_one_of_0_9(self):
        self.expect_same_lock_keys("e8bb32c7", "python_lock.py")


class JavaScript(Package):
    def test_names(self):
        self.expect_names("javascript.txt", "javascript_names.js")

    def test_the_markers_of_a_move_of_0_8_still_count(self):
        self.expect_move_to_go_on("316dc22c", "express")

    def test_the_markers_of_a_move_of_0_9_still_count(self):
        self.expect_move_to_go_on("e8bb32c7", "express", {"saved": {"user": "saved", "theme": "dark"}})

    def test_express_sessions(self):
        self.expect_sessions("1d17fce3", "express")

    def test_express_sessions_of_0_4(self):
        self.expect_sessions("ab4b5c65", "express")

    def test_a_lock_excludes_one_of_0_4(self):
        self.expect_same_lock_keys("ab4b5c65", "javascript_lock.js")

    def test_express_sessions_of_0_5(self):
        self.expect_sessions("b30c5f9d", "express")

    def test_a_lock_excludes_one_of_0_5(self):
        self.expect_same_lock_keys("b30c5f9d", "javascript_lock.js")

    def test_express_sessions_of_0_6(self):
        self.expect_sessions("426d0031", "express")

    def test_a_cookie_that_next_js_has_percent_encoded(self):
        cookie = self.unpack("426d0031/web")["express"]["cookies"]["tidemark"]
        with Served(NODE, self.folder, ["n1"], http=True) as cluster:
            cluster.start_all()
            found = visit("express", cluster.address("n1", "http"), {"tidemark": urllib.parse.quote(cookie, safe="")}, {})
        self.assertEqual(found["token"], cookie.partition(".")[0])

    def test_a_lock_excludes_one_of_0_6(self):
        self.expect_same_lock_keys("426d0031", "javascript_lock.js")

    def test_express_sessions_of_0_7(self):
        self.expect_sessions("fbbc2ba5", "express")

    def test_express_sessions_of_0_8(self):
        self.expect_sessions("316dc22c", "express")

    def test_a_lock_excludes_one_of_0_7(self):
        self.expect_same_lock_keys("fbbc2ba5", "javascript_lock.js")

    def test_a_lock_excludes_one_of_0_8(self):
        self.expect_same_lock_keys("316dc22c", "javascript_lock.js")

    def test_express_sessions_of_0_9(self):
        self.expect_sessions("e8bb32c7", "express")

    def test_compact_express_sessions_of_0_9(self):
        self.expect_sessions("e8bb32c7", "express", "compact", compact=True)

    def test_a_lock_excludes_one_of_0_9(self):
        self.expect_same_lock_keys("e8bb32c7", "javascript_lock.js")


class Fastify(Package):
    def test_sessions_of_0_6(self):
        self.expect_sessions("426d0031", "fastify")

    def test_sessions_of_0_7(self):
        self.expect_sessions("fbbc2ba5", "fastify")

    def test_sessions_of_0_8(self):
        self.expect_sessions("316dc22c", "fastify")

    def test_sessions_of_0_9(self):
        self.expect_sessions("e8bb32c7", "fastify")

    def test_compact_sessions_of_0_9(self):
        self.expect_sessions("e8bb32c7", "fastify", "compact", compact=True)


if __name__ == "__main__":
    unittest.main()
