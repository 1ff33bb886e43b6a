#!/usr/bin/env python3
"""What nodes do most of the time, for a compiler that learns from it: tools/release runs this with nodes that count.

Web servers keep their sessions in a cluster of three, over HTTP with and without TLS. Clients write and read over the
line protocol, and a node alone answers requests on stdin.
"""
import subprocess

from nodes import Cluster, load
from session_work import serve_sessions

CONNECTIONS, SECONDS = 64, 3
SESSION_ROUNDS = 2_000
VALUE = "v" * 64
REQUESTS = [
    {"type": "write", "value": VALUE},
    {"type": "read"},
    {"type": "ryw_read", "last_write_index": 1},
    {"type": "cas", "from": VALUE, "to": VALUE},
]


def main():
    for has_tls in False, True:
        print("served for web sessions:", dict(serve_sessions(SESSION_ROUNDS, has_tls)))
    with Cluster(3) as cluster:
        for ports in (cluster.followers(), cluster.ports):
            for request in REQUESTS:
                done = load(ports, CONNECTIONS, SECONDS, key="some key", **request)
                if done["errors"]:
                    raise SystemExit(f"errors: {request}: {done}")
    subprocess.run(["bench/node/throughput", "node/node"], check=True)


if __name__ == "__main__":
    main()
