"""A minimal HTTP/1.1 client with keep-alive connections. The standard library has none for asyncio."""

import collections
import contextlib
import copy
import dataclasses
import errno
import functools
import os
import re
import socket
import ssl
import time
import urllib.parse
from collections.abc import Callable
from typing import NamedTuple

from ._evidence import Silence
from ._fallbacks import Address, Dial
from ._resolver import Resolver
from ._steps import Ready, Steps, T, is_ready
from ._trust import Trust
from ._waiting import Semaphore

_IDLE_SECONDS = 60  # below the 120 s after which a node closes an idle connection
_MAX_HEAD_BYTES = 1 << 17
_STATUS = re.compile(r"HTTP/1\.[01] ([0-9]{3})")


class Headers:
    """Looks up headers on demand, because parsing all of them would dominate a read's CPU time."""

    __slots__ = ("_head", "lower")

    def __init__(self, head: str) -> None:
        self._head = head
        self.lower = head.lower()  # callers search this to rule out a rare header cheaply

    def get(self, name: str) -> str:
        """Returns the header's value, or "" if it is missing. `name` must be in lower case."""
        start = self.lower.rfind(f"\n{name}:")
        return "" if start < 0 else self._head[start + len(name) + 2:].partition("\r")[0].strip()


@dataclasses.dataclass(slots=True)
class Response:
    status: int
    headers: Headers
    body: bytes


class Broken(NamedTuple):
    error: Exception
    sent: bool  # whether the request may have reached the server
    was_kept: bool  # whether the connection was reused, so the server may have closed it while idle


class _Connection:
    address: Address
    turn: int  # the value of `Fallbacks.turn` when the connection was opened

    def __init__(self, sock: socket.socket, deadline: float) -> None:
        self.sock = sock
        self.deadline = deadline
        self._input = bytearray()

    def __del__(self) -> None:
        self.sock.close()

    def has_input(self) -> bool:
        """Whether the socket is readable. On an idle connection, this means that the server has closed it."""
        return is_ready(self.sock, False, 0)

    def wait(self, to_write: bool) -> Steps[None]:
        left = self.deadline - time.monotonic()
        if left <= 0 or not (yield Ready(self.sock, to_write, left)):
            raise TimeoutError("no answer in time")

    def send(self, data: bytes) -> Steps[None]:
        rest = memoryview(data)
        while rest:
            try:
                rest = rest[self.sock.send(rest):]
            except BlockingIOError:
                yield from self.wait(to_write=True)
            except ConnectionError:
                return  # the server may have sent an error response before it stopped reading

    def _read(self) -> Steps[bytes]:
        while True:
            try:
                return self.sock.recv(1 << 16)
            except BlockingIOError:
                pass
            yield from self.wait(to_write=False)

    def _receive(self, may_end: bool = False) -> Steps[bool]:
        data = yield from self._read()
        if not data and not may_end:
            raise ConnectionError("the connection was closed before the answer was complete")
        self._input += data
        return bool(data)

    def _take(self, count: int) -> Steps[bytes]:
        if count < 0:
            raise ValueError("a length in the answer is negative")
        while len(self._input) < count:
            yield from self._receive()
        taken = bytes(self._input[:count])
        del self._input[:count]
        return taken

    def _until(self, end: bytes) -> Steps[str]:
        while (length := self._input.find(end)) < 0:
            if len(self._input) > _MAX_HEAD_BYTES:
                raise ValueError("the answer is no HTTP")
            yield from self._receive()
        text = self._input[:length].decode("latin-1")
        del self._input[:length + len(end)]
        return text

    def response(self) -> Steps[tuple[Response, bool]]:
        """Reads one response. Returns it, and whether the connection can be reused."""
        status, data = 100, (yield from self._read())
        # Fast path: the whole response usually arrives in one read, and needs no buffering.
        first, has_head, rest = data.partition(b"\r\n\r\n")
        if has_head and first.startswith((b"HTTP/1.1 2", b"HTTP/1.1 4")):
            headers = Headers(first.decode("latin-1"))
            is_plain = "close" not in headers.lower and "chunked" not in headers.lower and first[9:12].isdigit()
            if is_plain and headers.get("content-length") == str(len(rest)):
                return Response(int(first[9:12]), headers, rest), True
        self._input += data
        while status < 200:
            head = yield from self._until(b"\r\n\r\n")
            if not (match := _STATUS.match(head)):
                raise ValueError("the answer is no HTTP")
            status = int(match[1])
        headers = Headers(head)
        keeps = head[7] == "1" and "close" not in headers.get("connection").lower()
        if "chunked" in headers.get("transfer-encoding").lower():
            chunks = []
            while size := int((yield from self._until(b"\r\n")).partition(";")[0], 16):
                chunks.append((yield from self._take(size)))
                yield from self._take(2)
            while (yield from self._until(b"\r\n")):
                pass
            body = b"".join(chunks)
        elif (length := headers.get("content-length")) or status in (204, 304):
            body = yield from self._take(int(length or 0))
        else:
            while (yield from self._receive(may_end=True)):
                pass
            body, keeps = bytes(self._input), False
        return Response(status, headers, body), keeps and not self._input


class _TlsConnection(_Connection):
    """Does TLS in memory: an SSLContext created before gevent's monkey patch cannot wrap a patched socket."""

    def __init__(self, sock: socket.socket, deadline: float, context: ssl.SSLContext, host: str) -> None:
        super().__init__(sock, deadline)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)

    def _pump(self, action: Callable[[], T]) -> Steps[T]:
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                return action()
            yield from super().send(self._outgoing.read())
            if not (data := (yield from super()._read())):
                raise ssl.SSLEOFError(ssl.SSL_ERROR_EOF, "the connection was closed")
            self._incoming.write(data)

    def handshake(self) -> Steps[None]:
        return self._pump(self._tls.do_handshake)

    def send(self, data: bytes) -> Steps[None]:
        rest = memoryview(data)
        while rest:
            rest = rest[(yield from self._pump(functools.partial(self._tls.write, rest[:1 << 16]))):]
            yield from super().send(self._outgoing.read())

    def _read(self) -> Steps[bytes]:
        try:
            return (yield from self._pump(lambda: self._tls.read(1 << 16)))
        except (ssl.SSLEOFError, ssl.SSLZeroReturnError):
            return b""

    def has_input(self) -> bool:
        return bool(self._incoming.pending or self._tls.pending()) or super().has_input()


class Endpoint:
    """One address of a node or a load balancer, with this process's connections to that address."""

    def __init__(self, text: str, has_tls: bool, trust: Trust, max_connections: int, has_token: bool = False) -> None:
        is_url = "://" in text
        self.is_tls_implied = has_token and not is_url and not has_tls  # only http:// sends a token in plain text
        url = urllib.parse.urlsplit(text if is_url else f"{'https' if has_tls or has_token else 'http'}://{text}")
        if url.scheme not in ("http", "https") or not url.hostname or re.search(r"[^!-~]|[@?#]", text):
            raise ValueError("an endpoint, as an argument or in TIDEMARK_URL, is HOST[:PORT], http://HOST[:PORT] or "
                             "https://HOST[:PORT]")
        if has_tls and url.scheme == "http":
            raise ValueError(f"TLS is on (ca, tls or TIDEMARK_CA), but {text} is not https")
        self.name = text
        self._host, self._authority, self._path = url.hostname, url.netloc, url.path.rstrip("/")
        self._port = url.port or (7410 if not is_url else 443 if url.scheme == "https" else 80)
        self._trust = trust if url.scheme == "https" else None
        self._max_connections = max_connections
        self.resolver = Resolver(self._host, self._port)
        self._begin(None)

    def _begin(self, address: Address | None) -> None:
        self.address = address  # if None, the host name's first address is used
        self._idle = collections.deque[tuple[float, _Connection]](maxlen=self._max_connections)
        self.permits = Semaphore(self._max_connections)
        self.failures = [0, 0]  # counts of failed reads and of failed writes
        self.silences = Silence(), Silence()  # for reads and for writes
        self.checked_turn = 0  # the value of `Fallbacks.turn` when a call last checked the endpoint's cluster

    def twin(self, address: Address | None) -> "Endpoint":
        """Returns a copy of this endpoint for `address`, with separate connections."""
        twin = copy.copy(self)
        twin._begin(address)
        return twin

    @property
    def description(self) -> str:
        return f"{self.name} at {self.address[1][0]}" if self.address and not self.resolver.is_literal else self.name

    @property
    def has_connection(self) -> bool:
        return bool(self._idle)

    def close(self) -> None:
        self._idle.clear()

    def exchange(self, method: str, target: str, headers: dict[str, str], body: bytes | None, deadline: float,
                 dial: Dial | None = None, on_send: Callable[[], object] | None = None) -> Steps[Response | Broken]:
        head = f"{method} {self._path}{target} HTTP/1.1\r\nHost: {self._authority}\r\n"
        for name, value in headers.items():
            head += f"{name}: {value}\r\n"
        if body is not None:
            head += f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n"
        request = head.encode("ascii") + b"\r\n" + (body or b"")
        idle, dial = self._idle, dial or Dial()
        connection = self._take_kept()
        was_kept, keeps, dial.is_connecting = connection is not None, False, connection is None
        try:
            # Before a new connection, check that DNS still lists the address. Probes, which pass `on_send`, skip this.
            if not connection and not on_send:
                yield from self.resolver.confirm(self.address, time.monotonic(), deadline)
            connection = connection or (yield from self._connect(dial, deadline))
            connection.deadline, dial.address = deadline, connection.address
            if on_send:
                on_send()
            yield from connection.send(request)
            response, keeps = yield from connection.response()
            if response.status < 500:
                # This address works, so keep the connection reusable, even if the client has switched to the other IP
                # family while it waited for the response.
                connection.turn = self.resolver.fallbacks.turn
            return response
        except (OSError, ValueError) as error:
            return Broken(error, sent=connection is not None, was_kept=was_kept)
        finally:
            # Pool the connection only after a complete response. Otherwise close it, even on cancellation, or its next
            # user could receive this request's response.
            if connection and keeps:
                idle.append((time.monotonic(), connection))
            elif connection:
                connection.sock.close()

    def _take_kept(self) -> _Connection | None:
        while True:
            try:
                since, connection = self._idle.pop()
            except IndexError:
                return None
            is_current = self.resolver.fallbacks.is_current(self.address, connection.address, connection.turn)
            if is_current and time.monotonic() - since < _IDLE_SECONDS and not connection.has_input():
                return connection

    def _connect(self, dial: Dial, deadline: float) -> Steps[_Connection]:
        yield from self.resolver.find(time.monotonic(), deadline)
        fallbacks, own = self.resolver.fallbacks, self.address or self.resolver.addresses[0]
        turn, began, errors = fallbacks.turn, time.monotonic(), list[OSError]()
        for address in dial.choose(fallbacks.candidates(own)):
            try:
                connection = yield from self._connect_trusting(address, dial, deadline)
            # Count a cancellation as a failure too, because an application may cancel every call before it times out.
            except (TimeoutError, GeneratorExit):
                if dial.counts:
                    fallbacks.failed(own, began, time.monotonic())
                raise
            except OSError as error:
                errors.append(error)
                continue
            connection.address, connection.turn = address, turn
            if dial.counts and not errors:
                fallbacks.reached_first_choice(turn)
            errors.clear()  # their tracebacks would keep the connection open until the garbage collector runs
            return connection
        # Prefer a certificate error, which is more informative than a refused connection in the other IP family.
        raise next((one for one in errors if isinstance(one, ssl.SSLCertVerificationError)), errors[-1])

    def _connect_trusting(self, address: Address, dial: Dial, deadline: float) -> Steps[_Connection]:
        context = self._trust.context if self._trust else None
        try:
            return (yield from self._connect_to(address, dial, context, deadline))
        except ssl.SSLCertVerificationError:
            if not (self._trust and context and self._trust.renew(context)):
                raise
            return (yield from self._connect_to(address, dial, self._trust.context, deadline))

    def _connect_to(self, address: Address, dial: Dial, tls: ssl.SSLContext | None,
                    deadline: float) -> Steps[_Connection]:
        dial.address, dial.is_connecting = address, True
        sock = socket.socket(address[0])
        connection = _TlsConnection(sock, deadline, tls, self._host) if tls else _Connection(sock, deadline)
        try:
            sock.setblocking(False)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            failure = sock.connect_ex(address[1])
            if failure in (errno.EINPROGRESS, errno.EWOULDBLOCK):
                yield from connection.wait(to_write=True)
                failure = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
            if failure:
                raise OSError(failure, os.strerror(failure))
            dial.is_connecting, dial.connected_at = False, time.monotonic()
            if isinstance(connection, _TlsConnection):
                yield from connection.handshake()
        except BaseException:
            sock.close()  # otherwise the error's traceback would keep the socket open
            raise
        return connection
