"""Serves /ADAPTER/ACTION?key=KEY with each middleware, for cookies_test.py: cookie_site.py PORT ENDPOINT"""

import asyncio
import contextlib
import socketserver
import sys
import types
import urllib.parse
import urllib.request
import wsgiref.simple_server

import tidemark.asgi
import tidemark.django
import tidemark.wsgi
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import re_path

PORT, ENDPOINT = sys.argv[1:]
settings.configure(
    SECRET_KEY="secret", ALLOWED_HOSTS=["*"], ROOT_URLCONF="urls", SESSION_ENGINE="tidemark.django",
    TIDEMARK={"endpoints": ENDPOINT, "timeout": 100},
    MIDDLEWARE=["tidemark.django.middleware", "django.contrib.sessions.middleware.SessionMiddleware"])
db = tidemark.django.client()


def run_action(path, query):
    """Returns the body, and the values of Set-Cookie that the response forwards."""
    query = dict(urllib.parse.parse_qsl(query))
    if path.endswith("/read"):
        return db.get(query["key"], "missing"), []
    with contextlib.suppress(tidemark.MayHaveHappened):
        db.put(query["key"], "saved")
    if "backend" not in query:
        return "ok", []
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(query["backend"], b"") as response:
        return "ok", response.headers.get_all("Set-Cookie")[:1]


def wsgi_app(environ, start_response):
    body, cookies = run_action(environ["PATH_INFO"], environ["QUERY_STRING"])
    start_response("200 OK", [("Content-Type", "text/html"), *(("Set-Cookie", cookie) for cookie in cookies)])
    return [body.encode()]


async def asgi_app(scope, _, send):
    body, cookies = run_action(scope["path"], scope["query_string"])
    headers = [(b"content-type", b"text/html"), *((b"set-cookie", cookie.encode()) for cookie in cookies)]
    await send({"type": "http.response.start", "status": 200, "headers": headers})
    await send({"type": "http.response.body", "body": body.encode()})


def as_wsgi(app):
    def call(environ, start_response):
        sent = []

        async def send(message):
            sent.append(message)

        headers = [(name[5:].lower().replace("_", "-").encode(), value.encode())
                   for name, value in environ.items() if name in ("HTTP_COOKIE", "HTTP_SEC_FETCH_SITE")]
        asyncio.run(app({"type": "http", "method": environ["REQUEST_METHOD"], "path": environ["PATH_INFO"],
                         "query_string": environ["QUERY_STRING"], "headers": headers}, None, send))
        start_response("200 OK", [(name.decode(), value.decode()) for name, value in sent[0]["headers"]])
        return [sent[1]["body"]]

    return call


def view(request):
    if "user" in request.GET:
        request.session["user"] = request.GET["user"]
    request.session.get("user")
    body, cookies = run_action(request.path, request.META["QUERY_STRING"])
    response = HttpResponse(body)
    for cookie in cookies:
        response.cookies.load(cookie)
    return response


sys.modules["urls"] = types.ModuleType("urls")
sys.modules["urls"].urlpatterns = [re_path("", view)]
APPS = {"wsgi": tidemark.wsgi.Middleware(wsgi_app, "secret"), "django": get_wsgi_application(),
        "asgi": as_wsgi(tidemark.asgi.Middleware(asgi_app, "secret"))}


class Server(socketserver.ThreadingMixIn, wsgiref.simple_server.WSGIServer):
    request_queue_size = 100


class QuietHandler(wsgiref.simple_server.WSGIRequestHandler):
    def log_message(self, *_):
        pass


def dispatch_to_adapter(environ, start_response):
    if app := APPS.get(environ["PATH_INFO"].split("/")[1]):
        return app(environ, start_response)
    start_response("404 Not Found", [])
    return []


wsgiref.simple_server.make_server("127.0.0.1", int(PORT), dispatch_to_adapter, Server, QuietHandler).serve_forever()
