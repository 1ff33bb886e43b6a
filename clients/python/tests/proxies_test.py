"""Keys and pages through proxies that rewrite paths, and at nodes without the route /v1/key."""

import posixpath
import time
import unittest
import urllib.parse

import tidemark
from support import CUT, Case, bare, fake_clock, problem

DENIED = problem(401, 10, "access_denied")


def like_nginx(request):
    """Serves a node under /kv, as `proxy_pass` does if it has a path."""
    path, mark, query = request.path.partition("?")
    path = posixpath.normpath(urllib.parse.unquote(path))
    if len(request.path) > 8192 or not path.startswith("/kv/"):
        return bare(414 if len(request.path) > 8192 else 404)
    request.path = urllib.parse.quote(path.removeprefix("/kv")) + mark + query
    return request.forward()


class Proxies(Case):
    def setUp(self):
        super().setUp()
        self.faults = self.proxy()

    def under_a_path(self):
        self.faults.meddle = like_nginx
        return self.client(f"http://{self.faults.endpoint}/kv")

    def without_the_route(self, answer, otherwise=lambda request: request.forward()):
        self.faults.meddle = lambda request: answer if request.path.startswith("/v1/key?") else otherwise(request)
        return self.client(self.faults.endpoint)

    def routes(self):
        seen, self.faults.seen = self.faults.seen, []
        return ["query" if one.path.startswith("/v1/key?") else "path" for one in seen if one.command != "POST"]

    def test_a_proxy_cannot_rewrite_a_key(self):
        db = self.under_a_path()
        keys = sorted(self.prefix + key for key in ("a/../b", "a//b", "./c", "d/", "e?f&g=%2F+ #"))
        for key in keys:
            db.put(key, key)
        self.assertEqual([one.key for one in db.scan(self.prefix, page_size=2)], keys)
        self.assertEqual([(db.get(key), db.delete(key)) for key in keys], [(key, True) for key in keys])

    def test_paging_gets_past_very_long_keys(self):
        db, keys = self.under_a_path(), [self.prefix + key for key in ("a", "b" * 70_000, "b" * 70_000 + "é", "c")]
        for key in keys:
            self.db.txn([["w", key, 1]])
        for reverse in False, True:
            found = [one.key for one in db.scan(self.prefix, page_size=1, reverse=reverse)]
            self.assertTrue(found == sorted(keys, reverse=reverse))
        scan = db.scan(self.prefix, page_size=3)
        self.assertTrue([next(scan).key for _ in range(3)] == keys[:3])
        self.assertEqual(self.cluster.ask(0, type="delete", key=keys[2])["type"], "delete_ok")
        self.assertTrue([one.key for one in scan] == keys[3:])

    def test_a_count_adds_up_its_pages(self):
        pages = (b'"next": "a", "more": true', b'"next": "b", "cursor": "c", "more": true', b'"more": false')
        self.faults.script("GET", *[(200, {}, b'{"since": "", "count": 2, %s}' % page) for page in pages])
        self.assertEqual(self.client(self.faults.endpoint).count("p"), 6)
        self.assertEqual([one.path.partition("count_only=true")[2] for one in self.faults.seen],
                         ["", "&after=a", "&cursor=c"])

    def test_without_the_route_the_key_goes_into_the_path_for_a_minute(self):
        key, now = self.prefix + "a/../b?c", time.monotonic
        for unknown in problem(404, 10), bare(404):
            db = self.without_the_route(unknown)
            entry = db.compare_and_set(key, None, 1, ttl=1000)
            self.assertEqual(len(set(self.faults.headers("PUT", "Tidemark-Once"))), 1)
            self.assertEqual(self.routes(), ["query", "path"])
            self.assertIsNotNone(self.db.read(key).ttl)
            self.assertEqual((db.get(key), db.compare_and_delete(key, entry), db.get(key)), (1, True, None))
            self.assertEqual(self.routes(), ["path"] * 3)
            with fake_clock(lambda: now() + 61):
                self.assertIsNone(db.get(key))
            self.assertEqual(self.routes(), ["query", "path"])

    def test_neither_a_missing_key_nor_a_proxy_that_knows_no_route_is_taken_for_an_older_node(self):
        db = self.client(self.faults.endpoint)
        self.faults.script("GET", bare(404), bare(404))
        self.assertRaises(tidemark.NoEffect, db.get, self.key)
        self.assertEqual((db.get(self.key), db.delete(self.key), db.get(self.key)), (None, False, None))
        self.assertEqual(self.routes(), ["query", "path", "query", "query", "query"])

    def test_only_the_older_endpoint_gets_paths(self):
        newer = self.proxy()
        self.without_the_route(problem(404, 10), lambda _: problem(503, 11))
        self.client([self.faults.endpoint, newer.endpoint]).get(self.key)
        self.assertEqual((self.routes(), newer.seen[0].path[:8]), (["query", "path"], "/v1/key?"))

    def test_the_fallback_neither_adds_nor_removes_doubt(self):
        for expected, steps in [(tidemark.NoEffect, [problem(404, 10), DENIED]),
                                (tidemark.MayHaveHappened, [CUT, problem(404, 10), DENIED]),
                                (tidemark.MayHaveHappened, [bare(404), DENIED])]:
            self.faults.script("PUT", *steps)
            self.assertRaises(expected, self.client(self.faults.endpoint).put, self.key, 1)

    def test_a_weak_etag_is_a_version(self):
        def weaken(request):
            status, headers, body = request.forward()
            return status, headers | {"ETag": "W/" + headers["ETag"]}, body

        db = self.client(self.faults.endpoint)
        db.put(self.key, 1)
        self.faults.script("GET", weaken)
        self.assertTrue(db.compare_and_delete(self.key, db.read(self.key)))


class AsyncProxies(Proxies):
    is_async = True


if __name__ == "__main__":
    unittest.main()
