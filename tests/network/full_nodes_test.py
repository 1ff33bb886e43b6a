#!/usr/bin/env python3
"""Runs random workloads on full nodes and a read replica. No peak of resident memory may reach --memory-guard.
After each phase, the memory with the sockets' buffers and with huge pages may not reach it either.

    full_nodes_test.py [--memory MIB] [--voters N] [--noise] [--tls] [--phases N] SEED...

No rlimit is set, because under one the node configures its allocator differently than in a container. A seed fixes the
workload, but not its timing.
"""
import argparse
import asyncio
import base64
import collections
import contextlib
import itertools
import json
import os
import random
import signal
import socket
import ssl
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path[:0] = "cluster", "tests/network"
from loopback import TIMEOUT, Node, Stack, members, wait_for
from resident import container_mib, peak_mib

MIB = 1 << 20
CLIENT = os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli")
LENGTHS = 100, 400, 1_000, 4_000, 8_000, 16_000, 70_000, 400_000
LONGEST = 900_000
FACTORS = {"grow a little": 1.04, "grow": 3, "shrink a little": 0.6, "shrink": 0.2}
CHANGES = *FACTORS, "append", "delete", "expire"
EVENTS = "snapshot", "catch-up", "kill"
CONNECTIONS = 400
STALLED_WATCHERS = 200
LOADING_REPLICAS = 3
# What each connection sends without waiting: the kind of request, their number, and the length of the value.
CROWDS = [("write", 60, 8_000), ("write", 1, LONGEST), ("write", 500, 10), ("read", 3, LONGEST), ("put", 1, LONGEST),
          ("txn", 2, LONGEST)]

# `length` is that of the key's value afterwards, and `weight` what the operation adds to the request or its answer.
Operation = collections.namedtuple("Operation", "text key length weight")


class Server(Node):
    """A node or replica whose clients use `tls`, unless that is None."""

    def __init__(self, stack, name, tls):
        super().__init__(stack, name)
        self.tls = tls

    def connect(self, port):
        plain = socket.create_connection((self.host, port), TIMEOUT)
        return self.tls.wrap_socket(plain, server_hostname=self.host) if self.tls else plain

    def ask(self, **body):
        with self.connect(self.client_port) as connection, connection.makefile("rb") as lines:
            connection.sendall(json.dumps({"msg_id": 1, **body}).encode() + b"\n")
            return json.loads(lines.readline())


def decided(node, **body):
    return wait_for(lambda: (reply := node.ask(**body)).get("code") not in (11, 13) and reply, body["type"])


def transactions(operations):
    txn, weight = [], 0
    for operation in operations:
        txn.append(operation)
        if (weight := weight + operation.weight + 100) > 100_000:
            yield txn
            txn, weight = [], 0
    if txn:
        yield txn


def outcome(line):
    assert line.endswith(b"\n"), "the connection has ended"
    if b'"error"' not in line[:100]:
        return "ok"
    error = json.loads(line)
    assert "in_reply_to" in error and (error["code"] in (11, 13) or error.get("reason") == "data_full"), error
    return error.get("reason")


def with_connections(count, node, port, talk):
    """Runs `talk` on each connection. All connections stay open until the last one is done."""
    async def run():
        links = [await asyncio.open_connection(node.host, port, limit=4 * MIB, ssl=node.tls) for _ in range(count)]
        await asyncio.wait_for(asyncio.gather(*itertools.starmap(talk, links)), 10 * TIMEOUT)
        for _, writer in links:
            writer.close()

    asyncio.run(run())


class Workload:
    def __init__(self, stack, options, seed):
        self.stack, self.options = stack, options
        self.plan, self.random = random.Random(seed), random.Random(seed)
        self.text = base64.b64encode(self.random.randbytes(6 * MIB)) if options.noise else b"v" * MIB
        self.lengths, self.new_keys, self.peak = {}, itertools.count(), 0
        self.tls, self.client_flags, self.server_flags = None, [], []
        if options.tls:
            self.use_tls(stack.dir / "certs")
        self.nodes = [Server(stack, f"n{i + 1}", self.tls) for i in range(max(options.voters, 2))]
        self.all = [*self.nodes, Server(stack, "r1", self.tls)]
        for node in self.all:
            self.start(node)
        for length in {length for _, _, length in CROWDS}:
            decided(self.nodes[0], type="write", key=str(length), value=self.value(length).decode())
        self.settle("start")

    def use_tls(self, certs):
        subprocess.run(["tools/certs", certs, "n1"], check=True, capture_output=True)
        ca, own, key = certs / "client-ca.pem", certs / "admin.pem", certs / "admin.key"
        self.tls = ssl.create_default_context(cafile=ca)
        self.tls.load_cert_chain(own, key)
        self.client_flags = ["--ca", ca, "--cert", own, "--key", key]
        self.server_flags = ["--client-cert", certs / "n1-client.pem", "--client-key", certs / "n1-client.key",
                             "--client-ca", ca]

    def start(self, node, upstreams=()):
        flags = "--memory-guard", self.options.memory * MIB, "--io-threads", 2, *self.server_flags
        if node not in self.nodes:
            node.start_replica([one.client for one in upstreams or self.nodes], *self.client_flags, *flags)
            return
        roles = ("--learners", "n2") if self.options.voters == 1 else ("--election-timeout-ms", 2000, 3000)
        node.start("--cluster", members(self.nodes), "--bootstrap", "--data-dir", self.stack.dir, *roles, *flags)

    def settle(self, what):
        """Waits until all have caught up, and checks their peaks."""
        self.leader = wait_for(lambda: [one for one in self.nodes if one.ask(type="status")["role"] == "leader"])[0]
        index = decided(self.leader, type="txn", txn=[["delete", "nothing"]])["commit_index"]
        for node in self.all:
            wait_for(lambda one=node: one.ask(type="status").get("applied_index", 0) >= index, f"{node.name}'s data")
        peaks = {node.name: max(peak_mib(node.process.pid), container_mib(node.process.pid)) for node in self.all}
        self.data = self.leader.ask(type="status", meta=True)["data_bytes"] // MIB
        print(f"  {what}: {self.data} MiB of data, peaks {peaks}", flush=True)
        self.peak = max(self.peak, *peaks.values())
        assert self.peak < self.options.memory, peaks

    def value(self, length):
        begin = self.random.randrange(len(self.text) - length)
        return self.text[begin:begin + length]

    def write(self, key, length):
        length = min(int(length) + 1, LONGEST)
        lifetime = b',["set_ttl",%d,86400000]' % key if self.lifetimes else b""
        return Operation(b'["w",%d,["%b"]]%b' % (key, self.value(length), lifetime), key, length, length)

    def execute(self, operations, until_full=False):
        pending = transactions(operations)

        async def talk(reader, writer):
            for txn in pending:
                result = None
                while result not in ("ok", "data_full"):
                    writer.write(b'{"type":"txn","msg_id":1,"txn":[%b]}\n' % b",".join(one.text for one in txn))
                    result = outcome(await reader.readline())
                if result == "ok":
                    self.lengths.update((one.key, one.length) for one in txn)
                elif until_full:
                    return
                else:
                    assert any(one.length for one in txn), "a full store has refused deletions"

        with_connections(8, self.leader, self.leader.client_port, talk)

    def fill(self):
        length, spread = self.plan.choice(LENGTHS), self.plan.choice((1, 1.3, 4))
        self.lifetimes = self.plan.random() < 0.5
        writes = (self.write(key, length * spread ** self.random.uniform(-1, 1)) for key in self.new_keys)
        self.execute(writes, until_full=True)
        return f"fill with {length} bytes"

    def changes(self, change, share):
        """Deletes as much as the other values grow, because the store is full."""
        keys = [key for key, length in self.lengths.items() if length]
        growth = 0
        for key in self.random.sample(keys, int(share * len(keys))):
            length = self.lengths[key]
            if change == "expire":
                operation = Operation(b'["set_ttl",%d,1]' % key, key, 0, 0)
            elif change == "delete" or growth >= 0 or length >= LONGEST:
                operation = Operation(b'["delete",%d]' % key, key, 0, length)
            elif change == "append":
                more = length // 30
                operation = Operation(b'["append",%d,"%b"]' % (key, self.value(more)), key, length + more + 3, more)
            else:
                operation = self.write(key, length * FACTORS[change])
            growth += operation.length - length
            yield operation

    def begin_backup(self, command="backup"):
        file = self.stack.dir / command
        file.unlink(missing_ok=True)
        backup = subprocess.Popen([CLIENT, "--connect", self.leader.client, *self.client_flags, "--timeout-ms", "600000",
                                   command, file], stdout=subprocess.DEVNULL)
        self.stack.callback(backup.kill)
        return backup

    def phase(self, event):
        change, share = self.plan.choice(CHANGES), self.plan.choice((0.2, 0.5, 1))
        absent = [node for node in self.all if node is not self.leader][-2:] if event == "catch-up" else []
        for node in absent:
            node.process.send_signal(signal.SIGSTOP)
        backup = self.begin_backup() if event == "snapshot" else None
        self.execute(self.changes(change, share))
        filled = self.fill()
        if absent:
            backup = self.begin_backup()  # its snapshot replaces the log that they need
        assert backup is None or backup.wait() == 0
        for node in absent:
            node.process.send_signal(signal.SIGCONT)
        self.settle(f"{change} ({share:.0%}), {filled}, {event}")
        if event == "kill":
            self.restart(self.plan.choice(self.all))

    def restart(self, node):
        node.kill()
        self.start(node)
        self.settle(f"start of {node.name}")

    def crowd(self, node, kind, count, length):
        """Each request must get an answer, which may be a refusal."""
        value, outcomes = b'"%b"' % self.value(length), collections.Counter()
        requests = count * {
            "read": b'{"type":"read","msg_id":1,"key":"%d"}\n' % length,
            "txn": b'{"type":"txn","msg_id":1,"txn":[["r","%d",null]]}\n' % length,
            "write": b'{"type":"write","msg_id":1,"key":"%d","value":%b}\n' % (length, value),
            "put": b"PUT /v1/keys/%d HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                   b"Content-Length: %d\r\n\r\n%b" % (length, len(value), value)}[kind]
        statuses = {b"200": "ok", b"503": "unavailable", b"504": "indefinite"}

        async def talk(reader, writer):
            writer.write(requests)
            for _ in range(count):
                line = await reader.readline()
                outcomes[statuses[line.split()[1]] if kind == "put" else outcome(line)] += 1

        with_connections(CONNECTIONS, node, node.http_port if kind == "put" else node.client_port, talk)
        assert outcomes["ok"], outcomes
        self.settle(f"{CONNECTIONS} x {count} {kind}s of {length} bytes at {node.name}, {dict(outcomes)}")

    def stall_watchers(self, node):
        """The watchers get megabytes of changes, and read nothing."""
        request = b"GET /v1/changes?key=%d HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n" % LONGEST
        with contextlib.ExitStack() as watchers:
            for _ in range(STALLED_WATCHERS):
                watcher = watchers.enter_context(node.connect(node.http_port))
                watcher.sendall(request)
                assert watcher.recv(100).startswith(b"HTTP/1.1 200")
            for _ in range(5):
                decided(self.leader, type="write", key=str(LONGEST), value=self.value(LONGEST).decode())
            self.settle(f"{STALLED_WATCHERS} stalled watchers at {node.name}")

    def copy_all_at_once(self):
        """An export, a backup and several new replicas read all data from the leader."""
        commands = [self.begin_backup(command) for command in ("export", "backup")]
        replicas = [Server(self.stack, f"r{i + 2}", self.tls) for i in range(LOADING_REPLICAS)]
        for replica in replicas:
            self.start(replica, [self.leader])
        self.all += replicas
        assert [command.wait() for command in commands] == [0, 0]
        self.settle(f"an export, a backup and {LOADING_REPLICAS} loads")
        for replica in replicas:
            replica.kill()
            self.all.remove(replica)

    def run(self):
        self.settle(self.fill())
        assert self.data > self.options.memory / 4, "the cluster admits too little"
        events, crowds, nodes = (itertools.cycle(self.plan.sample(one, len(one))) for one in (EVENTS, CROWDS, self.all))
        for _ in range(self.options.phases):
            self.phase(next(events))
            self.crowd(next(nodes), *next(crowds))
        self.crowd(self.leader, *CROWDS[0])
        self.copy_all_at_once()
        for node in self.leader, self.all[-1]:
            self.stall_watchers(node)
        self.restart(self.leader)
        return self.peak


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("seeds", type=int, nargs="+")
    parser.add_argument("--memory", type=int, default=256, help="of each process, in MiB")
    parser.add_argument("--voters", type=int, default=1, help="a single voter gets a learner")
    parser.add_argument("--noise", action="store_true", help="write values that hardly compress")
    parser.add_argument("--tls", action="store_true", help="clients and replicas use TLS")
    parser.add_argument("--phases", type=int, default=3)
    options = parser.parse_args()
    for seed in options.seeds:
        with Stack() as stack:
            print(f"seed {seed}: at most {Workload(stack, options, seed).run()} of {options.memory} MiB", flush=True)


if __name__ == "__main__":
    main()
