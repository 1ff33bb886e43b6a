"""Today's Python and JavaScript packages have the names of release 1d17fce3, and use the web sessions that it stored."""

import unittest

import offered
from nodes import Served
from packages import run_script, visit
from samples import HERE, NODE, InFolder


class Package(InFolder):
    def expect_names(self, listing, script):
        released = offered.load(HERE / "1d17fce3" / listing)
        self.assertGreater(len(released), 10)
        self.assertEqual(offered.dropped(released, run_script(script)), {})

    def expect_sessions(self, site):
        known = self.unpack("1d17fce3/web")
        cookies, session = known[site]["cookies"], known[site]["session"]
        with Served(NODE, self.folder, ["n1"], http=True) as cluster:
            cluster.start_all()
            endpoint = cluster.address("n1", "http")
            # The two packages accept each other's cookie.
            for cookie in (known[one]["cookies"]["tidemark"] for one in ("django", "express")):
                found = visit(site, endpoint, cookies | {"tidemark": cookie}, {})
                self.assertEqual((found["session"], found["token"]), (session, cookie.partition(".")[0]))
            visit(site, endpoint, cookies, {"theme": "light", "new": 1})
            self.assertEqual(visit(site, endpoint, cookies, {})["session"], session | {"theme": "light", "new": 1})
            stolen = dict(cookies)
            visit(site, endpoint, cookies, None)
            self.assertEqual(visit(site, endpoint, stolen | {"tidemark": cookies["tidemark"]}, {})["session"], {})


class Python(Package):
    def test_names(self):
        self.expect_names("python.txt", "python_names.py")

    def test_django_sessions(self):
        self.expect_sessions("django")


class JavaScript(Package):
    def test_names(self):
        self.expect_names("javascript.txt", "javascript_names.js")

    def test_express_sessions(self):
        self.expect_sessions("express")


if __name__ == "__main__":
    unittest.main()
