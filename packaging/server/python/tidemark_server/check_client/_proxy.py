"""An HTTP proxy that records a client's requests, and lets a scenario lose or replace the replies."""

import contextlib
import dataclasses
import email.message
import http.client
import http.server
import json
import socket
import sys
import threading
import urllib.parse
from collections.abc import Callable

_HOP_BY_HOP_HEADERS = ("connection", "content-length", "expect", "http2-settings", "keep-alive",
                       "transfer-encoding", "upgrade")


@dataclasses.dataclass
class Reply:
    status: int
    headers: dict[str, str]
    body: bytes
    is_cut: bool = False  # if true, the proxy closes the connection after sending half of the body
    stalls_until: threading.Event | None = None  # the connection of a cut reply stays open until this event

    @property
    def token(self) -> str:
        return self.headers.get("Tidemark-Session", "")


def problem_reply(status: int, code: int, reason: str, effect: str = "none") -> Reply:
    """Returns an error reply in the format that a node uses."""
    body = {"status": status, "code": code, "reason": reason, "effect": effect, "detail": "made up by check_client"}
    return Reply(status, {"Content-Type": "application/problem+json"}, json.dumps(body).encode())


def send_request(endpoint: str, method: str, target: str, body: bytes = b"",
                 headers: dict[str, str] | None = None) -> Reply | None:
    """Returns None if the node does not answer."""
    with (contextlib.suppress(OSError, http.client.HTTPException),
          contextlib.closing(http.client.HTTPConnection(endpoint, timeout=60)) as connection):
        connection.request(method, target, body or None, headers or {})
        response = connection.getresponse()
        reply_headers = {name: value for name, value in response.getheaders()
                         if name.lower() not in _HOP_BY_HOP_HEADERS}
        return Reply(response.status, reply_headers, response.read())
    return None


@dataclasses.dataclass
class Request:
    method: str
    target: str
    headers: email.message.Message
    body: bytes
    upstream: str
    reply: Reply | None = None  # the node's reply, whether or not the client has received it

    @property
    def token(self) -> str:
        return self.headers.get("Tidemark-Session", "")

    @property
    def write_id_fields(self) -> list[str]:
        """The fields of the Tidemark-Once header, which is the write's idempotency key. Empty without that header."""
        return self.headers["Tidemark-Once"].split(":") if self.headers["Tidemark-Once"] else []

    def mentions_key(self, key: str) -> bool:
        return key in urllib.parse.unquote(self.target) or key.encode() in self.body

    def forward(self) -> Reply | None:
        headers = {name: value for name, value in self.headers.items() if name.lower() not in _HOP_BY_HOP_HEADERS}
        self.reply = send_request(self.upstream, self.method, self.target, self.body, headers)
        return self.reply


# A function that returns the reply to send to the client. If it returns None, the connection is closed without a reply.
Fault = Callable[[Request], Reply | None]


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: "Proxy"

    def _read_body(self) -> bytes:
        if self.headers.get("Transfer-Encoding", "").lower() != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline().partition(b";")[0], 16):
            body += self.rfile.read(size + 2)[:size]
        self.rfile.readline()
        return body

    def _serve(self) -> None:
        request = Request(self.command, self.path, self.headers, self._read_body(), self.server.upstream)
        reply = self.server.handler(request)
        if reply is None or reply.is_cut:
            self.close_connection = True
        if reply:
            self.send_response_only(reply.status)
            for name, value in (reply.headers | {"Content-Length": str(len(reply.body))}).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(reply.body[:len(reply.body) // 2] if reply.is_cut else reply.body)
            if reply.stalls_until:
                reply.stalls_until.wait()

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = _serve


class Proxy(http.server.ThreadingHTTPServer):
    """Listens on loopback until it is closed. `upstream` may change at any time."""

    def __init__(self, upstream: str, handler: Fault) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.upstream, self.handler = upstream, handler
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                self.process_request(*self.get_request())

    def server_close(self) -> None:
        self.socket.shutdown(socket.SHUT_RDWR)  # ends the wait in `accept`
        super().server_close()

    def handle_error(self, request: object, client_address: object) -> None:
        if not isinstance(sys.exc_info()[1], OSError):  # a client may hang up at any time
            sys.excepthook(*sys.exc_info())
