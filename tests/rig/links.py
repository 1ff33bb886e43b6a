"""Stand-ins for the other end of a connection. To delay, throttle or cut a real link, use loopback.Relay."""

import contextlib
import socket
import socketserver
import unittest
from collections.abc import Callable

from loopback import LOCALHOST, Node, in_background


def fake_server(test: unittest.TestCase, handler: type[socketserver.BaseRequestHandler], **attributes: object) -> str:
    """Returns the address of a server that ends with the test. A handler finds the attributes in its `server`."""
    server = test.enterContext(socketserver.ThreadingTCPServer((LOCALHOST, 0), handler))
    server.daemon_threads = True
    vars(server).update(attributes)
    in_background(server.serve_forever, 0.01)
    test.addCleanup(server.shutdown)
    return f"{LOCALHOST}:{server.server_address[1]}"


def line_proxy(test: unittest.TestCase, node: Node, on_reply: Callable[[bytes], bytes | None],
               on_request: Callable[[bytes], object] = lambda _: None) -> str:
    """Returns the address of a proxy for the node's clients.

    `on_reply` returns the line that the client gets, or None to cut the connection.
    """

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            with (contextlib.suppress(OSError), socket.create_connection((node.host, node.client_port)) as far,
                  far.makefile("rb") as replies):
                in_background(self.pass_requests, far)
                while (line := replies.readline()) and (reply := on_reply(line)) is not None:
                    self.wfile.write(reply)
            with contextlib.suppress(OSError):
                self.connection.shutdown(socket.SHUT_RDWR)

        def pass_requests(self, far: socket.socket) -> None:
            with contextlib.suppress(OSError, ValueError):
                for line in self.rfile:
                    on_request(line)
                    far.sendall(line)
                far.shutdown(socket.SHUT_WR)

    return fake_server(test, Handler)
