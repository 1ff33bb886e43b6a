"""Stand-ins for the other end of a connection. To delay, throttle or cut a real link, use loopback.Relay."""

import socketserver
import unittest

from loopback import LOCALHOST, in_background


def fake_server(test: unittest.TestCase, handler: type[socketserver.BaseRequestHandler], **attributes: object) -> str:
    """Returns the address of a server that ends with the test. A handler finds the attributes in its `server`."""
    server = test.enterContext(socketserver.ThreadingTCPServer((LOCALHOST, 0), handler))
    server.daemon_threads = True
    vars(server).update(attributes)
    in_background(server.serve_forever, 0.01)
    test.addCleanup(server.shutdown)
    return f"{LOCALHOST}:{server.server_address[1]}"
