#!/usr/bin/env python3
"""What many connections and slow clients cost a node, and the other clients.

    bazel run --config=opt //bench/cluster:limits

On a machine with other work, run it at a higher priority: p99 shows each time slice that others get.

Prints how much memory of the node an idle connection takes: without TLS, with it, and with a client's certificate.
Then measures a few busy clients, alternately alone and beside 10,000 idle connections, 1,000 that have sent half a
line, 100 that send a byte a second, and 20 that ask for large values and read nothing.
"""
import argparse
import json
import resource
import socket
import ssl
import statistics
import subprocess
import tempfile
import threading
import time

from nodes import Cluster, load


def memory(process):
    with open(f"/proc/{process.pid}/status", encoding="utf-8") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) * 1024


def open_connections(port, count, context=None):
    connections = []
    for _ in range(count):
        connection = socket.create_connection(("127.0.0.1", port))
        connections.append(context.wrap_socket(connection, server_hostname="localhost") if context else connection)
    return connections


def report_memory(what, connections, aim, flags=(), context=None):
    def ask(port, body):
        with socket.create_connection(("127.0.0.1", port), timeout=30) as plain, \
                context.wrap_socket(plain, server_hostname="localhost") as connection:
            connection.sendall(json.dumps({"body": {"msg_id": 1, **body}}).encode() + b"\n")
            return json.loads(connection.recv(65536))["body"]

    with Cluster(1, "--max-connections=20000", *flags, ask=ask if context else None) as cluster:
        before = memory(cluster.nodes[0].process)
        opened = open_connections(cluster.ports[0], connections, context)
        cluster.until("write_ok", type="write", key="first", value=1)
        time.sleep(2)  # the node may still give memory back
        cost = (memory(cluster.nodes[0].process) - before) / len(opened)
        print(f"an idle connection, {what}: {cost / 1024:.1f} KiB (the aim is {aim})", flush=True)


def report_all_memory(connections):
    report_memory("plain", connections, 4)
    with tempfile.TemporaryDirectory() as parent:
        certs = f"{parent}/certs"
        subprocess.run(["tools/certs", certs, "n1"], check=True)
        flags = [f"--client-cert={certs}/n1-client.pem", f"--client-key={certs}/n1-client.key"]
        context = ssl.create_default_context(cafile=f"{certs}/client-ca.pem")
        report_memory("TLS", connections // 4, 18, flags, context)
        # Without a CA, so that OpenSSL does not send its certificate too.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        context.load_cert_chain(f"{certs}/write.pem", f"{certs}/write.key")
        report_memory("TLS and a client's certificate", connections // 4, 24,
                      [*flags, f"--client-ca={certs}/client-ca.pem"], context)


class Hostile:
    """Connections that take as much as they can from a node, until the `with` statement ends."""

    def __init__(self, port):
        self.port = port
        self.connections = []
        self.ended = threading.Event()

    def __enter__(self):
        self.connections = open_connections(self.port, 10_000)
        for connection in self.add(1_000):
            connection.sendall(b'{"body": {"type": "wri')
        slow_senders = self.add(100)
        for connection in self.add(20):
            connection.setblocking(False)
            line = b'{"body": {"type": "read", "msg_id": 1, "key": "large"}}\n'
            connection.send(line * 500)
        threading.Thread(target=self.send_slowly, args=[slow_senders]).start()
        time.sleep(3)  # until the node has answered as much as it does for those who do not read
        return self

    def __exit__(self, *_):
        self.ended.set()
        for connection in self.connections:
            connection.close()

    def add(self, count):
        added = open_connections(self.port, count)
        self.connections += added
        return added

    def send_slowly(self, connections):
        line = b'{"body": {"type": "read", "msg_id": 1, "key": "x"}}\n'
        for i in range(10**9):
            for connection in connections:
                if self.ended.is_set():
                    return
                connection.send(line[i % len(line):][:1])
            self.ended.wait(1)


def report_neighbours(rounds, seconds, busy):
    with Cluster(1, "--max-connections=20000") as cluster:
        port = cluster.ports[0]
        cluster.until("write_ok", type="write", key="large", value="x" * 100_000)
        alone, beside = [], []
        for _ in range(rounds):
            alone.append(load([port], busy, seconds, type="read", key="first"))
            with Hostile(port):
                beside.append(load([port], busy, seconds, type="read", key="first"))
            time.sleep(1)
        ratios = [b["p99_us"] / a["p99_us"] for a, b in zip(alone, beside)]
        for name, results in (("alone", alone), ("beside hostile ones", beside)):
            print(f"{busy} busy clients {name}: median of p99 {statistics.median(r['p99_us'] for r in results)} us, "
                  f"{statistics.median(r['per_second'] for r in results)} reads/s")
        print(f"p99 beside hostile clients / alone: median {statistics.median(ratios):.2f} (the aim is 1.2), "
              f"each round {', '.join(f'{ratio:.2f}' for ratio in ratios)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--idle", type=int, default=10_000, help="connections for the measurement of memory")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=4)
    parser.add_argument("--busy", type=int, default=4)
    options = parser.parse_args()
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    report_all_memory(options.idle)
    report_neighbours(options.rounds, options.seconds, options.busy)


if __name__ == "__main__":
    main()
