"""Today's Python and JavaScript packages have the names of the releases, and use their web sessions and locks."""

import unittest
import urllib.parse

import offered
from nodes import Served
from packages import SITES, run_script, visit
from samples import NODE, InFolder, since


class Package(InFolder):
    def expect_names(self, listing, script):
        released = offered.load(offered.LISTS / listing)
        self.assertGreater(len(released), 10)
        self.assertEqual(offered.dropped(released, run_script(script)), {})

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
            # The packages accept each other's cookie. A marker of a later write would override its token.
            cookies = {name: value for name, value in cookies.items() if not name.startswith("tidemark_w")}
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

    @since("e8bb32c7")
    def test_the_markers_of_a_move_with_lifetimes_still_count(self, release):
        self.expect_move_to_go_on(release, "django", {"saved": {"user": "saved", "theme": "dark"}, "ended in an outage": {}})

    @since("1d17fce3")
    def test_django_sessions(self, release):
        self.expect_sessions(release, "django")

    @since("ab4b5c65")
    def test_a_lock_excludes_one_of_the_release(self, release):
        self.expect_same_lock_keys(release, "python_lock.py")


class JavaScript(Package):
    def test_names(self):
        self.expect_names("javascript.txt", "javascript_names.js")

    def test_the_markers_of_a_move_of_0_8_still_count(self):
        self.expect_move_to_go_on("316dc22c", "express")

    @since("e8bb32c7")
    def test_the_markers_of_a_move_with_lifetimes_still_count(self, release):
        self.expect_move_to_go_on(release, "express", {"saved": {"user": "saved", "theme": "dark"}})

    @since("1d17fce3")
    def test_express_sessions(self, release):
        self.expect_sessions(release, "express")

    @since("e8bb32c7")
    def test_compact_express_sessions(self, release):
        self.expect_sessions(release, "express", "compact", compact=True)

    def test_a_cookie_that_next_js_has_percent_encoded(self):
        cookie = self.unpack("426d0031/web")["express"]["cookies"]["tidemark"]
        with Served(NODE, self.folder, ["n1"], http=True) as cluster:
            cluster.start_all()
            found = visit("express", cluster.address("n1", "http"), {"tidemark": urllib.parse.quote(cookie, safe="")}, {})
        self.assertEqual(found["token"], cookie.partition(".")[0])

    @since("ab4b5c65")
    def test_a_lock_excludes_one_of_the_release(self, release):
        self.expect_same_lock_keys(release, "javascript_lock.js")


class Fastify(Package):
    @since("426d0031")
    def test_fastify_sessions(self, release):
        self.expect_sessions(release, "fastify")

    @since("e8bb32c7")
    def test_compact_fastify_sessions(self, release):
        self.expect_sessions(release, "fastify", "compact", compact=True)


if __name__ == "__main__":
    unittest.main()
