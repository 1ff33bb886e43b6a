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
        listening = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        stack.callback(listening.shutdown, socket.SHUT_RDWR)
        self.endpoint = f"127.0.0.1:{listening.getsockname()[1]}"
        in_background(self._accept, listening, port)

    def count(self, pattern):
        return sum(bool(re.search(pattern, request)) for request in self.seen)

    def at_next(self, pattern, action):
        def on_request(request):
            if re.search(pattern, request):
                self.on_request = lambda _: None
                action()

        self.on_request = on_request

    def go_down(self):
        self.is_down = True

    def _accept(self, listening, port):
        with contextlib.suppress(OSError):
            while True:
                in_background(self._serve, listening.accept()[0], port)

    def _serve(self, near, port):
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as far:
            while data := (source := select.select([near, far], [], [])[0][0]).recv(1 << 16):
                was_down = self.is_down
                if source is near:
                    self.seen.append(data)
                    self.on_request(data)
                if was_down:
                    return
                (far if source is near else near).sendall(data)
