#!/usr/bin/env python3
"""Tests the resident memory that connections take at a single node, and that the node gives back."""
import http.client
import itertools
import json
import re
import resource
import socket
import ssl
import subprocess
import sys
import unittest
import urllib.request

sys.dont_write_bytecode = True
sys.path[:0] = "cluster", "tests/network"
from loopback import TIMEOUT, Node, Stack, members, wait_for
from resident import anonymous_mib, container_mib, peak_mib

MEMORY_MIB = 256
RESERVED, SPARE = 682, 64  # connections with TLS


def line(**body):
    return json.dumps({"msg_id": 1, **body}).encode() + b"\n"


class Case(unittest.TestCase):
    def setUp(self):
        _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        self.stack = self.enterContext(Stack())
        self.node, self.tls = Node(self.stack, "n1"), None

    def start(self, *flags, memory_mib=MEMORY_MIB, **options):
        self.node.start("--cluster", members([self.node]), "--bootstrap", "--data-dir", self.stack.dir,
                        "--memory-guard", memory_mib << 20, "--io-threads", 2, *flags, **options)
        self.first = self.connect(self.node.client_port)
        self.replies = self.enterContext(self.first.makefile("rb"))

    def use_tls(self):
        """Returns the flags for the server."""
        certs = self.stack.dir / "certs"
        subprocess.run(["tools/certs", certs, "n1"], check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=certs / "client-ca.pem")
        self.tls.set_ecdh_curve("prime256v1")  # a system's default may take ten times as long
        self.tls.load_cert_chain(certs / "admin.pem", certs / "admin.key")
        return ("--client-cert", certs / "n1-client.pem", "--client-key", certs / "n1-client.key",
                "--client-ca", certs / "client-ca.pem")

    def start_with_tls(self):
        self.start(*self.use_tls())

    def connect(self, port):
        client = self.enterContext(socket.socket())
        client.settimeout(TIMEOUT)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client.connect((self.node.host, port))
        return self.enterContext(self.tls.wrap_socket(client, server_hostname="localhost")) if self.tls else client

    def ask(self, **body):
        def decided():
            self.first.sendall(line(**body))
            reply = json.loads(self.replies.readline())
            return reply.get("code") not in (11, 13) and reply

        return wait_for(decided, body["type"])

    def fill(self):
        for first in itertools.count(0, 100):
            reply = self.ask(type="txn", txn=[["w", key, "v" * 4_000] for key in range(first, first + 100)])
            if reply["type"] != "txn_ok":
                break
        self.assertEqual(reply.get("reason"), "data_full")

    def get(self, path, headers=""):
        """Returns the connection, and the beginning of the response."""
        client = self.connect(self.node.http_port)
        client.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n".encode())
        return client, client.recv(1_000)

    def watch(self):
        """Returns the stream, or None if the node has refused it."""
        client, head = self.get("/v1/changes?key=watched", "Accept: text/event-stream\r\n")
        return client if b"Tidemark-Session" in head else None

    def metric(self, name):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = self.connect(self.node.http_port)
        connection.request("GET", "/metrics", headers={"Connection": "close"})
        return int(re.search(rf"(?m)^tidemark_{name} (\d+)", connection.getresponse().read().decode())[1])

    def assert_within_memory(self):
        self.assertEqual(self.ask(type="delete", key=0)["type"], "delete_ok")
        peak = max(peak_mib(self.node.process.pid), container_mib(self.node.process.pid))
        print(f"{self.id()}: at most {peak} MiB resident", flush=True)
        self.assertLess(peak, MEMORY_MIB)


class FullNode(Case):
    def test_all_tls_clients_that_the_node_accepts_fit_into_its_memory(self):
        self.start_with_tls()
        self.fill()
        clients = [self.connect(self.node.client_port) for _ in range(self.metric("max_connections") + SPARE - 2)]
        self.assertGreater(len(clients), RESERVED)
        wait_for(lambda: "as many connections as it accepts" in self.node.log(), "the warning")
        request = line(type="echo", echo="v" * 40_000)
        for part in request[:-1], request[-1:]:
            for client in clients:
                client.sendall(part)
        for client in clients:
            self.assertIn(b"in_reply_to", client.recv(1_000))
        self.assert_within_memory()


class FreeMemory(Case):
    def test_watchers_get_the_memory_until_the_data_needs_it_and_shut_out_neither_probes_nor_operators(self):
        self.start_with_tls()
        self.ask(type="write", key="watched", value=0)
        self.assertTrue(all(self.watch() for _ in range(RESERVED + 500)))
        self.fill()
        self.assertIn(self.metric("max_connections"), range(RESERVED, RESERVED + 300))
        wait_for(lambda: not self.watch(), "the watchers that come back to take all slots")
        self.assertIn(self.metric("connections"), range(RESERVED, RESERVED + 300))
        self.assertTrue(self.get("/readyz?member=true")[1].startswith(b"HTTP/1.1 200"))
        self.first = self.connect(self.node.client_port)
        self.replies = self.enterContext(self.first.makefile("rb"))
        self.assert_within_memory()

    def test_paused_watchers_cause_no_refusal_and_lose_nothing(self):
        self.start(memory_mib=1024)
        self.ask(type="write", key="watched", value=0)
        watchers = [self.watch() for _ in range(200)]
        for value in "v" * 900_000, "w" * 900_000, "last":
            self.ask(type="write", key="watched", value=value)
            self.ask(type="write", key="long", value="v" * 900_000)
            self.first.sendall(line(type="read", key="long"))
            self.assertEqual(json.loads(self.replies.readline())["type"], "read_ok")
        for watcher in watchers:
            with watcher.makefile("rb") as events:
                self.assertTrue(any(b'"last"' in event for event in events))

    def test_a_paused_watcher_gets_megabytes_that_the_history_has_forgotten_meanwhile(self):
        self.start("--change-history-bytes", "2MiB")
        self.ask(type="write", key="watched", value=0)
        watcher = self.watch()
        for key, value in *[("watched", "v" * 100_000)] * 20, ("watched", "last"), *[("other", "v" * 100_000)] * 100:
            self.ask(type="write", key=key, value=value)
        with watcher.makefile("rb") as events:
            self.assertTrue(any(b'"last"' in event for event in events))

    def test_a_client_may_send_megabytes_of_requests_before_it_reads(self):
        self.start()
        self.ask(type="write", key=0, value=0)
        self.first.sendall(300 * line(type="echo", echo="v" * 10_000) + line(type="write", key="last", value=1))
        wait_for(lambda: self.node.ask(type="read", key="last").get("value"), "the last request")


class ArrivingSnapshot(Case):
    def catch_up_with_watchers(self, count, write):
        """A follower with that many watchers misses what `write` does. Returns how many clients it has closed."""
        nodes = [Node(self.stack, name, relayed=name == "n3") for name in ("n1", "n2", "n3")]
        follower, tls = nodes[2], self.use_tls()
        for node in nodes:
            node.start("--cluster", members(nodes), "--bootstrap", "--data-dir", self.stack.dir, "--learners", "n3",
                       "--memory-guard", MEMORY_MIB << 20, "--io-threads", 4, *tls)
        self.node = nodes[0]
        self.first = self.connect(self.node.client_port)
        self.replies = self.enterContext(self.first.makefile("rb"))
        self.node = follower
        self.await_applied()
        for _ in range(count or self.metric("max_connections")):
            self.connect(follower.client_port).sendall(line(type="changes", key="watched", max_wait_ms=60_000))
        follower.relay.flows.clear()
        write()
        follower.relay.flows.set()
        self.await_applied()
        self.assertIn("n3 has everything up to the snapshot", nodes[0].log() + nodes[1].log())
        return self.metric("disconnects_total")

    def await_applied(self):
        index = self.ask(type="txn", txn=[["delete", "none"]])["commit_index"]
        wait_for(lambda: self.metric("applied_index") >= index, "the follower")

    def test_a_small_snapshot_closes_no_connection(self):
        def overwrite():
            for _ in range(300):
                self.ask(type="write", key=0, value="v" * 500_000)

        self.assertEqual(self.catch_up_with_watchers(RESERVED + 50, overwrite), 0)

    def test_connections_make_room_for_a_full_snapshot(self):
        self.assertGreater(self.catch_up_with_watchers(None, self.fill), 1_000)
        self.assert_within_memory()


class RaisedSizeLimits(Case):
    def test_long_messages_get_memory_from_the_data_and_a_small_replica_says_how_much_memory_it_needs(self):
        def capacity_mib(server):
            with urllib.request.urlopen(f"http://{server.http}/metrics", timeout=TIMEOUT) as page:
                return int(re.search(rb"(?m)^tidemark_data_capacity_bytes (\d+)", page.read())[1]) >> 20

        self.start("--max-line-bytes", "16MiB", memory_mib=1024)
        self.ask(type="write", key=0, value=0)
        self.node.kill()
        self.start("--segment-bytes", "128MiB", memory_mib=1024)  # the limits are the cluster's, whatever the flags say
        self.ask(type="write", key=0, value=0)
        replica = Node(self.stack, "r1")
        replica.start_replica([self.node.client], "--memory-guard", "512MiB")
        wait_for(lambda: "at least 1024 MiB" in replica.log(), "the warning")
        self.assertNotIn("may run out", self.node.log())
        self.assertIn(capacity_mib(self.node), range(400, 1024 - 208 - 315))
        self.assertIn(capacity_mib(replica), range(128, (512 - 176) // 2))


class Replica(Case):
    def mib_for_tls_clients(self, *flags_of_cluster, own_flags=()):
        """Returns what a replica with 64 MiB gives its clients beyond the reserve, which leaves 36 MiB."""
        self.start(*flags_of_cluster)
        self.ask(type="write", key=0, value=0)
        upstream, self.node = self.node, Node(self.stack, "r1")
        self.node.start_replica([upstream.client], "--memory-guard", "64MiB", *self.use_tls(), *own_flags)
        wait_for(lambda: self.metric("replica_has_copy"), "the copy")
        self.metric("max_connections")  # causes a step, in which the replica shares out its memory
        return (self.metric("max_connections") - RESERVED) / 16

    def test_clients_get_three_quarters_of_the_free_memory(self):
        self.assertEqual(self.mib_for_tls_clients(), 26)

    def test_clients_get_the_free_memory_if_the_history_has_a_fixed_size_too(self):
        self.assertEqual(self.mib_for_tls_clients(own_flags=["--change-history-bytes", "2MiB"]), 26)

    def test_clients_get_less_as_soon_as_the_copy_shows_that_the_cluster_allows_long_messages(self):
        self.assertEqual(self.mib_for_tls_clients("--max-line-bytes", "8MiB"), 13)


class FreedMemory(Case):
    def test_a_watcher_does_not_keep_the_memory_of_a_past_burst_of_requests(self):
        self.start()
        watch = line(type="changes", key=0, since=self.ask(type="changes", key=0)["since"], max_wait_ms=60_000)
        before = anonymous_mib(self.node.process.pid)
        for _ in range(400):
            client = self.connect(self.node.client_port)
            client.sendall(watch + 1_000 * line(type="echo", echo=0))
            with client.makefile("rb") as replies:
                self.assertEqual(len(list(itertools.islice(replies, 1_000))), 1_000)
        self.assertLess(anonymous_mib(self.node.process.pid) - before, 16)

    def test_a_node_near_its_limit_returns_freed_pages(self):
        # Otherwise the allocator would do so by itself after some seconds, and the test would need a time limit.
        self.start("--max-line-bytes", "8MiB", memory_mib=16, env={"MALLOC_CONF": "dirty_decay_ms:-1"})
        self.assertEqual(self.ask(type="echo", echo="v" * 7_000_000)["type"], "echo_ok")
        wait_for(lambda: anonymous_mib(self.node.process.pid) < 16, "the return of the pages")


if __name__ == "__main__":
    unittest.main()
