"""Keys and pages through proxies that rewrite paths."""

import posixpath
import unittest
import urllib.parse

import tidemark
from support import Case, non_node_response


def like_nginx(request):
    """Serves a node under /kv, as `proxy_pass` does if it has a path."""
    path, mark, query = request.path.partition("?")
    path = posixpath.normpath(urllib.parse.unquote(path))
    if len(request.path) > 8192 or not path.startswith("/kv/"):
        return non_node_response(414 if len(request.path) > 8192 else 404)
    request.path = urllib.parse.quote(path.removeprefix("/kv")) + mark + query
    return request.forward()


class Proxies(Case):
    def setUp(self):
        super().setUp()
        self.faults = self.proxy()

    def under_a_path(self):
        self.faults.meddle = like_nginx
        return self.client(f"http://{self.faults.endpoint}/kv")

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

    def test_the_404_of_a_proxy_is_an_error_and_the_key_stays_out_of_the_path(self):
        self.faults.script("GET", non_node_response(404))
        self.assertRaises(tidemark.NoEffect, self.client(self.faults.endpoint).get, self.key)
        self.assertEqual([one.path.partition("?")[0] for one in self.faults.seen], ["/v1/key"])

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
