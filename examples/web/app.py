"""A web worker with a profile for each visitor: app.py NAME PORT ENDPOINTS, and SECRET in the environment."""

import contextlib
import json
import os
import pathlib
import re
import secrets
import socketserver
import sys
import wsgiref.simple_server
from collections.abc import Callable
from typing import Any

import tidemark  # type: ignore[import]
import tidemark.wsgi  # type: ignore[import]

NAME, PORT, ENDPOINTS = sys.argv[1:]
PAGE = pathlib.Path(__file__).with_name("page.html").read_bytes()

# The late node is a third of a second behind. With the usual bound of a second, it would first catch up whenever nobody
# has read there for so long, and a visitor who clicks slowly would see no stale read.
db = tidemark.Client(ENDPOINTS, max_staleness=3600)


def profile(environ: dict[str, Any], visitor: str) -> dict[str, Any]:
    key = f"profiles/{visitor}"
    if environ["REQUEST_METHOD"] == "POST":
        name = environ["wsgi.input"].read(min(int(environ.get("CONTENT_LENGTH") or 0), 1000)).decode(errors="replace")
        return {"worker": NAME, "name": db.put(key, name).value}
    # This is the switch. Without it, the middleware's session applies, and the application has nothing to do.
    with tidemark.session("new") if environ["QUERY_STRING"] == "forget" else contextlib.nullcontext():
        entry = db.read(key)
    return {"worker": NAME, "name": entry and entry.value, "node": entry and entry.served_by}


def application(environ: dict[str, Any], start_response: Callable[..., Any]) -> list[bytes]:
    known = re.search(r"(?:^|; *)visitor=([0-9a-f]{16})", environ.get("HTTP_COOKIE", ""))
    visitor = known[1] if known else secrets.token_hex(8)
    headers = [("Cache-Control", "no-store")]
    if not known:
        db.put(f"profiles/{visitor}", "nobody")
        headers.append(("Set-Cookie", f"visitor={visitor}; HttpOnly; SameSite=Strict"))
    if environ["PATH_INFO"] == "/profile":
        status, kind, body = "200 OK", "application/json", json.dumps(profile(environ, visitor)).encode()
    elif environ["PATH_INFO"] == "/":
        status, kind, body = "200 OK", "text/html; charset=utf-8", PAGE
    else:
        status, kind, body = "404 Not Found", "text/plain", b"not found"
    start_response(status, [("Content-Type", kind), *headers])
    return [body]


class Server(socketserver.ThreadingMixIn, wsgiref.simple_server.WSGIServer):
    daemon_threads = True


app = tidemark.wsgi.Middleware(application, os.environ["SECRET"])
wsgiref.simple_server.make_server("127.0.0.1", int(PORT), app, Server).serve_forever()
