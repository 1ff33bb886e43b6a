"""Each numeric option means what it says, or is refused with an error that names the option."""

import math
import unittest
import uuid
from unittest import mock

import tidemark
from support import Case
from tidemark._cookie import SessionCookie

HUGE = 10 ** 30, 1e308
VALUES = "60", math.nan, None, 0, *HUGE
YEAR = 365 * 86400


class Numbers(Case):
    def check(self, name, use, meanings):
        """`meanings` has what `use` returns for each value that is not refused."""
        for value in VALUES:
            with self.subTest(option=name, value=value):
                if value in meanings:
                    self.assertEqual(use(value), meanings[value])
                else:
                    with self.assertRaisesRegex((TypeError, ValueError, tidemark.NoEffect), name):
                        use(value)

    def test_the_options_of_the_client(self):
        self.db.put(self.key, 1)
        for name, accepted in ("timeout", HUGE), ("max_connections", [10 ** 30]), ("max_staleness", [None, 0]):
            def read(value, name=name):
                with tidemark.Client(self.cluster.endpoints, **{"timeout": 100, name: value}) as db:
                    return db.get(self.key)

            self.check(name, read, dict.fromkeys(accepted, 1))

    def test_the_ttl_of_writes(self):
        writes = [lambda key, ttl: self.db.put(key, 1, ttl=ttl), lambda key, ttl: self.db.increment(key, ttl=ttl),
                  lambda key, ttl: self.db.update(key, lambda _: 1, ttl=ttl),
                  lambda key, ttl: self.db.compare_and_set(key, None, 1, ttl=ttl)]
        for write in writes:
            def ttl_after(ttl, write=write):
                write(key := self.prefix + uuid.uuid4().hex, ttl)
                return self.db.read(key).ttl

            self.check("ttl", ttl_after, {None: None})
        self.assertEqual(self.db.count(self.prefix), len(writes))
        self.check("ttl", lambda ttl: self.db.expire(self.key, ttl), {})

    def test_the_amount_of_an_increment(self):
        self.check("by must|expected an integer", lambda by: self.db.increment(self.key, by), {0: 0})

    def test_the_options_of_reads(self):
        self.db.put(self.key, 1)
        self.check("max_staleness", lambda bound: self.db.get(self.key, max_staleness=bound), {None: 1, 0: 1})
        self.check("stale_if_error", lambda age: self.db.get(self.key, stale_if_error=age), {None: 1, 0: 1})
        self.check("limit", lambda limit: len(list(self.db.scan(self.prefix, limit=limit))),
                   {None: 1, 0: 0, **dict.fromkeys(HUGE, 1)})
        self.check("page_size|limit", lambda size: len(list(self.db.scan(self.prefix, page_size=size))), {"60": 1})

    def test_the_options_of_a_lock(self):
        def hold(**options):
            with self.db.lock(self.key, **options) as held:
                return held.lost

        self.check("ttl", lambda ttl: hold(ttl=ttl), {})
        self.check("timeout", lambda timeout: hold(ttl=100, timeout=timeout), dict.fromkeys([None, 0, *HUGE], False))
        with self.db.lock(self.key, ttl=100) as held:
            pass
        self.check("timeout", held.wait_lost, dict.fromkeys([None, 0, *HUGE], False))

    def test_the_options_of_a_mirror(self):
        self.db.put(self.key, 1)
        self.enterContext(mock.patch("tidemark._mirror._log"))
        self.check("max_staleness", lambda bound: self.db.mirror(self.prefix, max_staleness=bound).get(self.key),
                   {None: 1})
        (mirror := self.db.mirror(self.prefix)).close()
        self.check("timeout", mirror.wait, dict.fromkeys([0, *HUGE], False))

    def test_the_lifetime_of_the_cookie(self):
        self.check("max_age", lambda age: min(SessionCookie("secret", max_age=age).max_age, YEAR),
                   {"60": 60, 0: 0, **dict.fromkeys(HUGE, YEAR)})


if __name__ == "__main__":
    unittest.main()
