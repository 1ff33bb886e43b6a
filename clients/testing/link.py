"""A proxy for any client of a node."""

import contextlib
import re
import select
import socket

from loopback import in_background


class Link:
    """A proxy that shows each request to `on_request` first. While it `is_down`, connections end without a reply."""

    def __init__(self, stack, port):
        self.seen, self.is_down, self.on_request = [], False, lambda _: None
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        stack.callback(listener.shutdown, socket.SHUT_RDWR)
        self.endpoint = f"127.0.0.1:{listener.getsockname()[1]}"
        in_background(self._accept, listener, port)

    def count(self, pattern):
        return sum(bool(re.search(pattern, request)) for request in self.seen)

    def on_next_request(self, pattern, action):
        def on_request(request):
            if re.search(pattern, request):
                self.on_request = lambda _: None
                action()

        self.on_request = on_request

    def go_down(self):
        self.is_down = True

    def _accept(self, listener, port):
        with contextlib.suppress(OSError):
            while True:
                in_background(self._serve, listener.accept()[0], port)

    def _serve(self, client_socket, port):
        with client_socket, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as node_socket:
            while data := (source := select.select([client_socket, node_socket], [], [])[0][0]).recv(1 << 16):
                was_down = self.is_down
                if source is client_socket:
                    self.seen.append(data)
                    self.on_request(data)
                if was_down:
                    return
                (node_socket if source is client_socket else client_socket).sendall(data)
