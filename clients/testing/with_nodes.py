"""Runs tests in JavaScript beside real nodes, which the variable NODES describes: with_nodes.py FILE...

JS_RUNTIME is a command in place of `node`, such as `bun test`.
"""

import contextlib
import http.client
import http.server
import json
import os
import subprocess
import sys

import nodes
from loopback import in_background
from stack import Stack

RUNTIME = os.environ.get("JS_RUNTIME", "node").split()

with Stack() as stack:
    cluster = nodes.start_three_nodes(stack)
    backup = stack.dir / "backup"

    def back_up():
        with contextlib.closing(http.client.HTTPConnection(cluster.endpoints[0])) as connection:
            connection.request("GET", "/v1/backup")
            backup.write_bytes(connection.getresponse().read())

    actions = {"/hold": cluster.link.flows.clear, "/release": cluster.link.flows.set, "/settle": cluster.settle,
               "/next_term": lambda: nodes.force_next_term(cluster), "/back_up": back_up,
               "/restore": lambda: nodes.start_single_node(stack, backup).endpoints[0]}

    class ControlHandler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            result = actions[self.path]()
            self.send_response(200)
            self.end_headers()
            self.wfile.write(str(result).encode())

        def log_message(self, *_):
            pass

    control = stack.enter_context(http.server.HTTPServer(("127.0.0.1", 0), ControlHandler))
    in_background(control.serve_forever)
    stack.callback(control.shutdown)
    description = json.dumps({"endpoints": cluster.endpoints, "other": nodes.start_single_node(stack).endpoints[0],
                              "guarded": nodes.start_secured_node(stack), "lazy": nodes.start_lazy_replica(stack),
                              "dead": f"127.0.0.1:{stack.port()}", "control": control.server_port})
    failed = [file for file in sys.argv[1:]
              if subprocess.run([*RUNTIME, file], env=os.environ | {"NODES": description}, check=False).returncode]
sys.exit(f"failed: {failed}" if failed else 0)
