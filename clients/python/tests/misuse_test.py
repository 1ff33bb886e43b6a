"""Calls that are probably mistakes get a clear error, and change nothing."""

import unittest

import tidemark
from support import Case


class Misuse(Case):
    def test_update_refuses_a_function_that_changes_its_argument_and_returns_none(self):
        for value, function in (["ink"], lambda items: items.append("pen")), ({"a": [1]}, lambda old: old["a"].clear()):
            self.db.delete(self.key)
            with self.assertRaisesRegex(TypeError, "return the new value"):
                self.db.update(self.key, function, default=value)
            self.assertIsNone(self.db.read(self.key))
            self.db.put(self.key, value)
            with self.assertRaisesRegex(TypeError, "return the new value"):
                self.db.update(self.key, function)
            self.assertEqual(self.db.get(self.key), value)

    def test_a_second_use_of_a_lock_object_is_refused_and_leaves_the_lock_held(self):
        lock = self.db.lock(self.key, ttl=100)
        with lock as held:
            with self.assertRaisesRegex(RuntimeError, r"call lock\(\) again"), lock:
                pass
            self.assertEqual((held.lost, self.db.count(self.key)), (False, 1))
        with self.assertRaisesRegex(RuntimeError, r"call lock\(\) again"), lock:
            pass


class AsyncMisuse(Case, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.db = await self.enterAsyncContext(tidemark.AsyncClient(self.cluster.endpoints, timeout=100))

    async def test_update_refuses_an_async_function_that_changes_its_argument_and_returns_none(self):
        async def add(items):
            items.append("pen")

        with self.assertRaisesRegex(TypeError, "return the new value"):
            await self.db.update(self.key, add, default=[])

    async def test_a_lock_object_serves_one_block_and_any_number_of_decorated_calls(self):
        lock = self.db.lock(self.key, ttl=100)
        count = lock(self.db.count)
        async with lock:
            pass
        with self.assertRaisesRegex(RuntimeError, r"call lock\(\) again"):
            async with lock:
                pass
        self.assertEqual([await count(self.key), await count(self.key)], [1, 1])


if __name__ == "__main__":
    unittest.main()
