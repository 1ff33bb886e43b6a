"""The package's own threads, and the sessions of the application's."""

import asyncio
import concurrent.futures
import contextvars
import gc
import socket
import sys
import threading
import unittest
from unittest import mock

import tidemark
from loopback import wait_for
from support import HOUR, Case, lazy_replica


class Threads(Case):
    def let_threads_inherit(self):
        """Does what free-threaded Python does by itself."""
        if getattr(sys.flags, "thread_inherit_context", False):
            return

        class Inheriting(threading.Thread):
            def start(self):
                self.inherited = contextvars.copy_context()
                super().start()

            def run(self):
                self._context = self.inherited
                self.inherited.run(super().run)

        self.enterContext(mock.patch("threading.Thread", Inheriting))
        self.enterContext(mock.patch("tidemark._session._THREADS_INHERIT_CONTEXT", True, create=True))

    def test_a_pools_thread_does_not_keep_its_first_users_session(self):
        db, async_db = self.client(lazy_replica()), tidemark.AsyncClient(lazy_replica(), timeout=100)
        self.let_threads_inherit()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for user in range(3):
                with tidemark.session():
                    db.put(self.key, user)
                    self.assertIsNone(pool.submit(tidemark.current_session).result())
                    self.assertEqual(pool.submit(asyncio.run, async_db.get(self.key)).result(), user)

    def test_a_task_that_outlives_its_request_keeps_the_session_also_in_to_thread(self):
        async def request():
            with tidemark.session("new") as session:
                task = asyncio.create_task(asyncio.to_thread(tidemark.current_session))
            self.assertEqual((await task, session.token), (session, "new"))

        self.let_threads_inherit()
        asyncio.run(request())

    def test_calls_end_and_share_one_lookup_while_the_name_server_hangs(self):
        db, answers = self.client("localhost:1", timeout=0.2), self.gate()

        def hang(*_, **__):
            answers.wait(60)
            raise socket.gaierror

        with mock.patch("tidemark._resolver.socket", getaddrinfo=(lookup := mock.Mock(side_effect=hang))):
            for _ in range(2):
                self.assertRaises(tidemark.Unavailable, db.put, self.key, 1)
            self.assertEqual(wait_for(lambda: lookup.call_count), 1)

    def test_a_mirrors_thread_ends_when_it_and_its_client_are_dropped(self):
        before = set(threading.enumerate())
        mirror = tidemark.Client(self.cluster.endpoints).mirror(self.prefix, max_staleness=HOUR)
        thread, = (one for one in set(threading.enumerate()) - before if one.name == "tidemark-mirror")
        gc.collect()
        self.assertTrue(mirror.wait(100))
        del mirror
        thread.join(60)
        self.assertFalse(thread.is_alive())


if __name__ == "__main__":
    unittest.main()
