"""FastAPI renders its error page outside of the middleware that an application adds."""

import asyncio
import unittest

import fastapi
import tidemark.asgi
from support import Case


class FastApi(Case):
    def application(self):
        app = fastapi.FastAPI()
        app.add_exception_handler(500, lambda *_: fastapi.Response("sorry", 500))
        app.get("/")(lambda: self.db.put(self.key, 1).mod_index / 0)
        return app

    def respond(self, app):
        sent = asyncio.Queue()
        scope = {"type": "http", "method": "GET", "path": "/", "query_string": b"", "headers": []}
        self.assertRaises(ZeroDivisionError, asyncio.run, app(scope, None, sent.put))
        return [sent.get_nowait() for _ in range(sent.qsize())]

    def test_the_cookie_covers_a_write_before_an_error(self):
        async def bare(*_):
            self.db.put(self.key, 1)
            raise ZeroDivisionError

        (added := self.application()).add_middleware(tidemark.asgi.Middleware, secret="secret")
        for app, page in [(added, b"sorry"), (tidemark.asgi.Middleware(self.application(), "secret"), b"sorry"),
                          (tidemark.asgi.Middleware(bare, "secret"), b"Internal Server Error")]:
            start, body = self.respond(app)
            index = int(dict(reversed(start["headers"]))[b"set-cookie"].split(b":")[1])
            self.assertEqual((start["status"], body["body"], index), (500, page, self.db.read(self.key).mod_index))


if __name__ == "__main__":
    unittest.main()
