#!/usr/bin/env python3
"""Three durable nodes of Tidemark beside three of etcd, on this machine, one after the other.

    apt-get install etcd-server nghttp2-client
    bazel run --config=opt //bench/cluster:beside_etcd

64 connections send one request after the other with a value of 128 bytes. Both stores sync each write at a majority
before they answer. etcd gets its requests over gRPC, which h2load sends: a client in C that does not parse answers, as
`load` does not for Tidemark. A read at a follower gives what that node has: `ryw_read` without a session, and etcd's
serializable range.
"""
import argparse
import re
import shutil
import statistics
import subprocess
import tempfile
import time

from nodes import Cluster, free_ports, load

KEY, VALUE = b"key-of-16-bytes!", b"v" * 128


def field(number, value):
    """A field of a protocol buffer: a number below 128, or up to 127 bytes or a little more."""
    if isinstance(value, int):
        return bytes([number << 3, value])
    length = len(value)
    return bytes([number << 3 | 2]) + (bytes([length]) if length < 128 else bytes([length & 127 | 128, length >> 7])) + value


def request(message):
    """Behind its length, as gRPC sends it."""
    return b"\0" + len(message).to_bytes(4, "big") + message


class Etcd:
    PUT = ("etcdserverpb.KV/Put", request(field(1, KEY) + field(2, VALUE)))
    RANGE = ("etcdserverpb.KV/Range", request(field(1, KEY) + field(7, 1)))  # 7: serializable

    def __enter__(self):
        self.dir = tempfile.TemporaryDirectory(prefix="etcd-")
        free = free_ports(6)
        ports, peers = free[:3], free[3:]
        cluster = ",".join(f"n{i}=http://127.0.0.1:{port}" for i, port in enumerate(peers))
        self.urls = [f"http://127.0.0.1:{port}" for port in ports]
        self.processes = [
            subprocess.Popen(
                ["etcd", "--name", f"n{i}", "--data-dir", f"{self.dir.name}/n{i}", "--initial-cluster", cluster,
                 "--listen-peer-urls", f"http://127.0.0.1:{peers[i]}", "--initial-advertise-peer-urls",
                 f"http://127.0.0.1:{peers[i]}", "--listen-client-urls", url, "--advertise-client-urls", url],
                stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            for i, url in enumerate(self.urls)]
        while self.revision() < 2:
            time.sleep(0.2)
            self.run(self.urls[0], 1, self.PUT, ["-n1"])
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()
        self.dir.cleanup()

    def status(self, url):
        """Its revision, and whether it leads."""
        body = subprocess.run(["curl", "-s", "-d", "{}", f"{url}/v3/maintenance/status"], stdout=subprocess.PIPE,
                              text=True, check=False).stdout
        number = lambda name: next(iter(re.findall(rf'"{name}":"(\d+)"', body)), "0")
        return int(number("revision")), number("member_id") == number("leader")

    def revision(self):
        return self.status(self.urls[0])[0]

    def run(self, url, connections, call, extent):
        method, body = call
        with open(f"{self.dir.name}/request", "wb") as file:
            file.write(body)
        return subprocess.run(
            ["h2load", f"-c{connections}", "-m1", "-t1", *extent, "-d", file.name, "-H", "content-type: application/grpc",
             "-H", "te: trailers", f"{url}/{method}"], stdout=subprocess.PIPE, text=True, check=False).stdout

    def rate(self, call, seconds):
        if call is self.PUT:  # what it has really written
            leader = next(url for url in self.urls if self.status(url)[1])
            before = self.revision()
            self.run(leader, 64, call, [f"-D{seconds}"])
            return (self.revision() - before) / seconds
        follower = next(url for url in self.urls if not self.status(url)[1])
        output = self.run(follower, 64, call, [f"-D{seconds}"])
        return int(re.search(r"(\d+) succeeded", output)[1]) / seconds


def tidemark(seconds):
    with Cluster(3) as cluster:
        followers = cluster.followers()
        leader = [port for port in cluster.ports if port not in followers]
        write = load(leader, 64, seconds, type="write", key=KEY.decode(), value=VALUE.decode())
        read = load(followers[:1], 64, seconds, type="ryw_read", key=KEY.decode(), last_write_index=0)
        if write["errors"] or read["errors"]:
            raise SystemExit(f"errors: {write}, {read}")
        return write["per_second"], read["per_second"]


def etcd(seconds):
    with Etcd() as cluster:
        return cluster.rate(Etcd.PUT, seconds), cluster.rate(Etcd.RANGE, seconds)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=5)
    options = parser.parse_args()
    for program in ("etcd", "h2load", "curl"):
        if not shutil.which(program):
            raise SystemExit(f"{program} is not installed: apt-get install etcd-server nghttp2-client curl")
    rounds = [(tidemark(options.seconds), etcd(options.seconds)) for _ in range(options.rounds)]
    for i, what in enumerate(("durable writes", "reads at a follower")):
        ours, theirs = ([one[store][i] for one in rounds] for store in (0, 1))
        ratio = statistics.median(a / b for a, b in zip(ours, theirs))
        print(f"{what}: Tidemark {statistics.median(ours):,.0f}/s, etcd {statistics.median(theirs):,.0f}/s, "
              f"{ratio:.1f} times as many (median of {len(rounds)} rounds)")


if __name__ == "__main__":
    main()
