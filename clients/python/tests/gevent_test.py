"""A client with TLS under `gunicorn --preload -k gevent`."""

import contextlib
import http.client
import pathlib
import signal
import sys
import unittest

import nodes
from stack import Stack


class Gevent(unittest.TestCase):
    def test_clients_from_before_the_fork_work_in_greenlets(self):
        stack = self.enterContext(Stack())
        cluster, port = " ".join(nodes.start_secured_node(stack)), stack.port()
        server = stack.start([
            sys.executable, "-m", "gunicorn", "--preload", "-k", "gevent", "--timeout", "100", "--bind",
            f"127.0.0.1:{port}", "--chdir", pathlib.Path(__file__).absolute().parent, "gevent_app:app"
        ], port, env={"CLUSTER": cluster})
        stack.callback(server.wait)
        stack.callback(server.send_signal, signal.SIGINT)  # which ends its worker too
        for path in "/ca", "/tls":
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=100)) as connection:
                connection.request("GET", path)
                response = connection.getresponse()
                self.assertEqual(response.read(), b"written []", stack.log_file(port).read_text())
                self.assertIn("tidemark=", response.headers["Set-Cookie"])


if __name__ == "__main__":
    unittest.main()
