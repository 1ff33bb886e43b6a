"""uWSGI imports the application, and then forks without Python's hooks."""

import contextlib
import http.client
import os
import unittest

import nodes
from loopback import TIMEOUT, local_name, wait_for
from stack import Stack

APP = """
import os, threading, tidemark
db = tidemark.Client(timeout=100)
flags = db.mirror("flags/", assume_new=True, max_staleness=3600)
db.put("code", 1)
at_import = [flags.wait(), flags.get("flags/dark"), db.take("code"), threading.active_count()]

def application(environ, start):
    start("200 OK", [])
    return [repr([*at_import, flags.wait(100), flags.get("flags/dark"), flags.hits]).encode()]
"""


class Uwsgi(unittest.TestCase):
    def test_the_master_has_no_thread_and_a_worker_has_the_mirror(self):
        stack = self.enterContext(Stack())
        (app := stack.dir / "app.py").write_text(APP)
        port, url = stack.port(), f"{local_name()}:{nodes.start_single_node(stack).ports[0]}"
        master = stack.start(["uwsgi_python3", "--master", "--enable-threads", "--die-on-term", "--wsgi-file", app,
                              "--http-socket", f"127.0.0.1:{port}"], port,
                             env={"TIDEMARK_URL": url, "PATH": "/usr/bin:" + os.environ["PATH"]})
        stack.callback(wait_for, lambda: master.poll() is not None)
        stack.callback(master.terminate)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
            connection.request("GET", "/")
            self.assertEqual(connection.getresponse().read(), b"[True, None, 1, 1, True, None, 1]")


if __name__ == "__main__":
    unittest.main()
