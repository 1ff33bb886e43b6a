"""Crosses who was at a server first with who comes when the server is at its limit on connections.

Each cell has its own server, and shows how many of the first clients, and how many of the newcomers, were served.
A * marks a cell that lacks a property. Set NODE_PROGRAM to see the table of another release.
"""
import concurrent.futures
import http.client
import itertools
import json
import re
import resource
import socket
import ssl
import subprocess
import unittest

from loopback import TIMEOUT, Node, Stack, members, wait_for

SPARES = 64
POLL = "/v1/changes?key=news&max_wait_ms=1"


class Server:
    """A node or replica whose limit is fixed, or is set by its full memory. `slots` connections are free."""

    def __init__(self, stack, is_full, is_replica):
        self.stack, self.node, self.tls = stack, Node(stack, "n1"), None
        flags = ["--max-connections", 2 * SPARES + 2]
        if is_full:
            certs = stack.dir / "certs"
            subprocess.run(["tools/certs", certs, "n1"], check=True, capture_output=True)
            self.tls = ssl.create_default_context(cafile=certs / "client-ca.pem")
            self.tls.set_ecdh_curve("prime256v1")  # a system's default may take ten times as long
            flags = ["--memory-guard=16MiB", "--client-cert", certs / "n1-client.pem",
                     "--client-key", certs / "n1-client.key"]
        self.node.start("--cluster", members([self.node]), "--bootstrap", "--data-dir", stack.dir,
                        *([] if is_replica else flags))
        if is_replica:
            upstream, self.node = self.node, Node(stack, "r1")
            self.node.start_replica([upstream.client], *flags)
        self.own = LineClient(self)
        wait_for(self.own.is_served, "the first write")
        self.announce()
        keys = itertools.count()
        while is_full and self.own.ask(type="write", key=next(keys), value="v" * 15_000).get("reason") != "data_full":
            pass
        metrics = HttpClient(self).request("GET", "/metrics", headers={"Connection": "close"}).read()
        self.slots = int(re.search(rb"(?m)^tidemark_max_connections (\d+)", metrics)[1]) - 1
        self.let_connections_idle()

    def connect(self, port):
        client = self.stack.enter_context(socket.create_connection((self.node.host, port), TIMEOUT))
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.tls:
            return self.stack.enter_context(self.tls.wrap_socket(client, server_hostname="localhost"))
        return client

    def announce(self):
        self.own.ask(type="write", key="news", value=1)

    def let_connections_idle(self):
        """The server counts seconds with a timer, which fires during each of these polls."""
        since = wait_for(lambda: self.own.ask(type="changes", key="never").get("since"))
        for _ in range(3):
            self.own.ask(type="changes", key="never", since=since, max_wait_ms=1_050)


class Client:
    watches = False

    def __init__(self, server):
        self.server, self.connection = server, None

    def is_served(self):
        try:
            if self.act():
                return True
        except (ConnectionError, ssl.SSLError, http.client.HTTPException):
            pass
        self.connection = None
        return False


class LineClient(Client):
    def ask(self, **body):
        self.connection = self.connection or self.server.connect(self.server.node.client_port)
        self.connection.sendall(json.dumps({"msg_id": 1, **body}).encode() + b"\n")
        with self.connection.makefile("rb") as replies:
            return json.loads(replies.readline() or "{}")

    def act(self):
        return self.ask(type="write", key="x", value=1).get("type") == "write_ok"


class LineWatcher(LineClient):
    watches = True

    def act(self):
        return self.ask(type="changes", key="news", max_wait_ms=1).get("type") == "changes_ok"


class HttpClient(Client):
    def request(self, *request, **options):
        if not self.connection or not self.connection.sock:
            self.connection = http.client.HTTPConnection("localhost")
            self.connection.sock = self.server.connect(self.server.node.http_port)
        self.connection.request(*request, **options)
        return self.connection.getresponse()

    def succeeds(self, *request):
        response = self.request(*request)
        response.read()
        return response.status == 200

    def act(self):
        return self.succeeds("PUT", "/v1/keys/x", "1")


class Pooled(HttpClient):
    def is_served(self):
        """A pool replaces a connection that the server has closed."""
        was_open = self.connection is not None
        return super().is_served() or (was_open and super().is_served())


class PollsAndWrites(Pooled):
    """Only the write counts, because a pool that watchers have displaced cannot watch."""

    def act(self):
        self.succeeds("GET", POLL)
        return super().act()


class Poller(HttpClient):
    watches = True

    def act(self):
        return self.succeeds("GET", POLL)


class Stream(HttpClient):
    watches = True

    def act(self):
        if self.connection:
            return any(b'"news"' in line for line in self.events)
        self.events = self.request("GET", "/v1/changes?key=news", headers={"Accept": "text/event-stream"})
        return "Tidemark-Session" in self.events.headers


class Probe(HttpClient):
    def act(self):
        return self.succeeds("GET", "/readyz")


# None stands for as many clients as there are slots.
FIRST = {"one application": (Pooled, 1), "idle pools": (Pooled, None), "mixed pools": (PollsAndWrites, None),
         "line clients": (LineClient, None), "streams": (Stream, None), "pollers": (Poller, None),
         "line watchers": (LineWatcher, None)}
COMING = {"probe": (Probe, 1), "200 line clients": (LineClient, 200), "pools": (Pooled, 2 * SPARES),
          "streams": (Stream, None), "line watchers": (LineWatcher, None)}


def refused(clients):
    return [client for client in clients if not client.is_served()]


def cell(first, coming, is_full=False, is_replica=False):
    with Stack() as stack:
        server = Server(stack, is_full, is_replica)
        old, new = ([kind(server) for _ in range(count or server.slots)]
                    for kind, count in (FIRST[first], COMING[coming]))
        assert not refused(old)
        gives_way = isinstance(old[0], Pooled)
        server.let_connections_idle()
        outside, before = refused(new), len(new)
        # A server replaces only so many connections at once, so watchers come back while any get in.
        while new[0].watches and 0 < len(outside) < before:
            server.let_connections_idle()
            outside, before = refused(outside), len(outside)
        server.announce()
        stayed, came = len(old) - len(refused(old)), len(new) - len(outside)
    if new[0].watches:
        is_right = came == (server.slots if gives_way else 0)
    elif coming == "probe":
        is_right = came == (is_full or gives_way or first == "pollers")
    else:
        is_right = came >= (len(new) if coming == "pools" else SPARES)
    return f"{stayed}/{came}" + ("" if is_right and stayed == len(old) else " *")


class Crowds(unittest.TestCase):
    def check(self, rows, columns, **server):
        _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            cells = {row: [pool.submit(cell, row, column, **server) for column in columns] for row in rows}
        lines = [["first / coming", *columns], *([row, *(one.result() for one in cells[row])] for row in rows)]
        table = "\n".join("".join(f"{text:18}" for text in line) for line in lines)
        print(self.id(), table, sep="\n", flush=True)
        self.assertNotIn("*", table)

    def test_watchers_keep_out_only_other_watchers(self):
        self.check(["one application", "mixed pools", "streams", "pollers"], list(COMING)[:4])

    def test_the_first_clients_stay_at_a_fixed_limit(self):
        self.check(FIRST, COMING)

    def test_the_first_clients_stay_at_a_replica(self):
        self.check(FIRST, COMING, is_replica=True)

    def test_the_first_clients_stay_at_a_full_node(self):
        self.check(FIRST, COMING, is_full=True)


if __name__ == "__main__":
    unittest.main()
