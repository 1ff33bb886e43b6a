"""Web sessions over HTTP, as the session stores use them. This is a part of the training for tools/release."""

import collections
import contextlib
import http.client
import json
import random
import ssl
import subprocess

from loopback import NODE, TIMEOUT, Node, Stack, members, wait_for

WORKERS, SESSIONS_PER_WORKER = 48, 100
SESSION = {"cookie": {"originalMaxAge": 86_400_000, "httpOnly": True, "path": "/"}, "user": "ada", "cart": [1, 2, 3]}
WEIGHTS = {"view": 70, "save": 20, "renewal": 8, "logout": 2}
LIFETIMES_MS = 1_000, 600_000, 86_400_000  # the first one ends during the work


class Worker:
    """A web server's process, with one connection and one client id."""

    def __init__(self, connection: http.client.HTTPConnection, seed: int) -> None:
        self._connection, self._random = connection, random.Random(seed)
        self._keys = [f"sessions/{self._random.randbytes(32).hex()}" for _ in range(SESSIONS_PER_WORKER)]
        self._token, self._seq = "new", 0
        self._id = wait_for(self._open, "a client id")

    def _open(self) -> str | None:
        self._connection.request("POST", "/v1/clients", b"{}", {"Content-Type": "application/json"})
        status, body = self.receive()
        return "{client}:%d:{key}:%d".format_map(json.loads(body)) if status == 200 else None

    def send(self) -> str:
        """Sends a request, and returns its kind."""
        [kind] = self._random.choices(list(WEIGHTS), list(WEIGHTS.values()))
        key, ttl_ms = self._random.choice(self._keys), self._random.choice(LIFETIMES_MS)
        method, target, body = {
            "view": ("GET", f"/v1/key?key={key}", None),
            "save": ("PUT", f"/v1/key?key={key}&ttl_ms={ttl_ms}", SESSION),
            "renewal": ("POST", "/v1/txn", {"txn": [["set_ttl", key, ttl_ms]]}),
            "logout": ("DELETE", f"/v1/key?key={key}", None)}[kind]
        headers = {"Tidemark-Session": self._token}
        if method != "GET":
            self._seq += 1
            headers |= {"Tidemark-Once": self._id % (self._seq, self._seq), "Content-Type": "application/json"}
        self._connection.request(method, target, json.dumps(body).encode() if body else None, headers)
        return kind

    def receive(self) -> tuple[int, bytes]:
        response = self._connection.getresponse()
        self._token, body = response.getheader("Tidemark-Session", self._token), response.read()
        # A session may be missing, and a busy machine may cause an election.
        if response.status not in (200, 404, 503, 504):
            raise RuntimeError(f"a node has refused a request: {body.decode()}")
        return response.status, body


def serve_sessions(rounds: int, has_tls: bool) -> collections.Counter[str]:
    """Lets each worker make `rounds` requests at a new cluster. Returns the successes by their kind."""
    with Stack() as stack:
        nodes, certs = [Node(stack, name) for name in ("n1", "n2", "n3")], stack.dir / "certs"
        subprocess.run([NODE, "certs", str(certs), *(f"{node.name}={node.host}" for node in nodes)], check=True,
                       capture_output=True)
        for node in nodes:
            tls = "--client-cert", certs / f"{node.name}-client.pem", "--client-key", certs / f"{node.name}-client.key"
            node.start("--cluster", members(nodes), "--bootstrap", "--data-dir", stack.dir, *(tls if has_tls else ()))
            # A node that is killed does not write its profile.
            stack.callback(node.process.wait)
            stack.callback(node.process.terminate)
        context, workers = ssl.create_default_context(cafile=certs / "client-ca.pem"), []
        for number in range(WORKERS):
            address = nodes[number % len(nodes)].http
            connection = (http.client.HTTPSConnection(address, timeout=TIMEOUT, context=context) if has_tls
                          else http.client.HTTPConnection(address, timeout=TIMEOUT))
            workers.append(Worker(stack.enter_context(contextlib.closing(connection)), number))
        served = collections.Counter[str]()
        for _ in range(rounds):
            for worker, kind in [(worker, worker.send()) for worker in workers]:
                served[kind] += worker.receive()[0] == 200
    return served
