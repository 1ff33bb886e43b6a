"""The manual's examples for Celery and aiohttp, with a reader whose node lacks the write."""

import asyncio
import logging
import queue
import unittest

import aiohttp
import celery
import tidemark
from aiohttp import test_utils, web
from celery.contrib.testing.worker import start_worker
from loopback import TIMEOUT
from support import HOUR, Case, lazy_replica, run_example


class Frameworks(Case):
    def setUp(self):
        super().setUp()
        self.db.put(self.key, "old")
        self.hold_n3()
        self.late = self.proxy(self.cluster.endpoints[2])
        self.options = {"endpoints": [self.late.endpoint, *self.cluster.endpoints[:2]], "max_staleness": HOUR}

    def test_a_job_reads_what_its_request_has_written(self):
        app, mails = celery.Celery(broker="memory://"), queue.Queue()
        app.conf.broker_transport_options = {"polling_interval": 0.01}
        example = run_example("Celery", app=app, db=self.db, SECRET="secret", send_mail=mails.put)
        with tidemark.session() as session:
            example["place_order"](self.key, "new")
        example["db"] = self.client(**self.options, timeout=10)
        with start_worker(app, perform_ping_check=False, shutdown_timeout=TIMEOUT):
            self.assertEqual(mails.get(timeout=TIMEOUT), "new")
        self.assertEqual(self.late.headers("GET", "Tidemark-Session")[0], session.token)

    def test_a_request_reads_what_its_job_has_written(self):
        app = celery.Celery(broker="memory://", backend="cache+memory://")
        app.conf.broker_transport_options = {"polling_interval": 0.01}
        example = run_example("Writes of a job", app=app, db=self.client(lazy_replica()), SECRET="secret")
        with start_worker(app, perform_ping_check=False, shutdown_timeout=TIMEOUT), tidemark.session("new"):
            self.assertEqual(example["show_invoice"](self.key, example["make_invoice"].delay(self.key)), "ready")

    def test_aiohttp_carries_the_token_through_a_redirect(self):
        app = run_example("aiohttp", web=web, logging=logging, SECRET="secret")["app"]
        writer = tidemark.AsyncClient(self.cluster.endpoints, timeout=100)
        reader = tidemark.AsyncClient(**self.options)
        tokens = []

        async def write(_):
            await writer.put(self.key, "new")
            tokens.append(tidemark.current_session().token)
            raise web.HTTPSeeOther("/")

        async def read(_):
            return web.Response(text=await reader.get(self.key))

        async def browse():
            app.add_routes([web.post("/", write), web.get("/", read)])
            jar = aiohttp.CookieJar(unsafe=True)
            async with test_utils.TestClient(test_utils.TestServer(app), cookie_jar=jar) as browser:
                page = await browser.post("/")
                self.assertEqual((await page.text(), page.headers.get("Set-Cookie")), ("new", None))
                self.assertIn("private", page.history[0].headers["Cache-Control"])
                self.assertEqual((await browser.get("/missing")).status, 404)

        asyncio.run(browse())
        self.assertEqual(self.late.headers("GET", "Tidemark-Session")[:1], tokens)


if __name__ == "__main__":
    unittest.main()
