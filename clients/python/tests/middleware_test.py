"""The signed cookie, with WSGI and ASGI."""

import asyncio
import unittest
import wsgiref.util

import tidemark
import tidemark.asgi
import tidemark.wsgi
from support import Case
from tidemark._cookie import Cookie

# clients/js/tests/express.test.js has the same.
SIGNED = "tidemark=9f3a1c20:12:2:5be1c09a.PiHiAqRF9JmIcNGQNpGHNYLmSWgfqAcTbBtpYwxV7A0"


class Wsgi(Case):
    def setUp(self):
        super().setUp()
        self.faults = self.proxy()
        self.endpoint = self.faults.endpoint

    def request(self, writes, cookie="", scheme="http", secret="secret", **options):
        """Returns the Set-Cookie headers."""
        db = self.client(self.endpoint)

        def app(_, start_response):
            start_response("200 OK", [("Set-Cookie", "own=1")])
            db.put(self.key, 1) if writes else db.get(self.key)
            yield b"body"

        environ, headers = {"HTTP_COOKIE": cookie, "wsgi.url_scheme": scheme}, []
        wsgiref.util.setup_testing_defaults(environ)
        body = tidemark.wsgi.Middleware(app, secret, **options)(environ, lambda _, given: headers.extend(given))
        for part in body:
            self.assertEqual((part, tidemark.current_session()), (b"body", None))
        body.close()
        self.assertEqual(headers[0], ("Set-Cookie", "own=1"))
        return [value for _, value in headers[1:]]

    def sent(self):
        return self.faults.seen[-1].headers["Tidemark-Session"]

    def test_only_a_write_sets_the_cookie_and_the_next_request_sends_its_token(self):
        self.assertEqual((self.request(False), self.sent()), ([], None))
        header, = self.request(True)
        cookie, _, attributes = header.partition("; ")
        self.assertEqual(attributes, "Path=/; Max-Age=31536000; HttpOnly; SameSite=Lax")
        self.assertEqual(self.request(False, f'a="b; tidemark=wrong; {cookie}; c'), [])
        self.assertEqual(f"tidemark={self.sent()}", cookie.partition(".")[0])
        self.assertTrue(self.request(True, scheme="https")[0].endswith("; Secure"))

    def test_a_cookie_that_is_not_ours_sends_no_token(self):
        cookie = self.request(True)[0].partition(";")[0]
        for forged in (cookie.replace(":", ":1", 1), cookie[:-1], cookie.partition(".")[0], "tidemark=new",
                       "tidemark=é.é"):
            self.assertEqual((self.request(False, forged), self.sent()), ([], None))
        self.assertEqual((self.request(False, cookie, secret="another"), self.sent()), ([], None))
        self.request(False, cookie, secret=["another", "secret"])
        self.assertIsNotNone(self.sent())

    def test_of_two_valid_cookies_neither_is_trusted_to_be_the_newer(self):
        cookies = [self.request(True)[0].partition(";")[0] for _ in range(2)]
        self.assertEqual((self.request(False, "; ".join(cookies)), self.sent()), ([], None))

    def test_a_refused_token_calls_the_hook_and_is_replaced(self):
        token, lost = self.foreign_token(), []
        cookie = "tidemark=" + Cookie("secret").value(tidemark.Session(token))
        with self.assertLogs("tidemark"):
            header, = self.request(False, cookie, on_lost=lambda request, error: lost.append(error.reason))
        self.assertEqual((self.request(False, header.partition(";")[0]), lost), ([], ["token_other_cluster"]))
        self.assertNotIn(self.sent(), (None, token))

    def test_the_format_is_that_of_the_javascript_package(self):
        self.assertEqual(Cookie("secret").session(SIGNED, None).token, "9f3a1c20:12:2:5be1c09a")
        for secret in "", [], None:
            self.assertRaises(ValueError, Cookie, secret)


class Asgi(Wsgi):
    def request(self, writes, cookie="", scheme="http", secret="secret", **options):
        messages = []

        async def app(_scope, _receive, send):
            async with tidemark.AsyncClient(self.endpoint, timeout=100) as db:
                await (db.put(self.key, 1) if writes else db.get(self.key))
            await send({"type": "http.response.start", "status": 200, "headers": [(b"set-cookie", b"own=1")]})

        async def send(message):
            messages.append(message)

        async def main():
            scope = {"type": "http", "scheme": scheme, "headers": [(b"cookie", b"x=y"), (b"cookie", cookie.encode())]}
            await tidemark.asgi.Middleware(app, secret, **options)(scope, None, send)
            self.assertIsNone(tidemark.current_session())

        asyncio.run(main())
        self.assertEqual(messages[0]["headers"][0], (b"set-cookie", b"own=1"))
        return [value.decode() for _, value in messages[0]["headers"][1:]]


if __name__ == "__main__":
    unittest.main()
