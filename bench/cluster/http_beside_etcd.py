#!/usr/bin/env python3
"""HTTP at three durable nodes of Tidemark, beside their line protocol and the JSON gateway of three nodes of etcd.

    apt-get install etcd-server wrk curl
    bazel run --config=opt //bench/cluster:http_beside_etcd

64 connections of one thread send one request after the other, with a value of 128 bytes. Writes go to the leader and
reads to a follower. Tidemark's reads carry the session token of a write, and have a staleness bound of 1 s in both
protocols. etcd's are serializable, which promises neither.
"""
import argparse
import base64
import json
import re
import shutil
import statistics
import subprocess
import tempfile
import urllib.request

from beside_etcd import KEY, VALUE, Etcd
from nodes import Cluster, free_ports, load

CONNECTIONS = 64


def wrk(url: str, seconds: int, method: str = "GET", body: str = "", header: str = "") -> float:
    """Returns the requests per second. All must succeed."""
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write(f'wrk.method = "{method}"\n' + (f"wrk.body = [[{body}]]\n" if body else ""))
        script.flush()
        output = subprocess.check_output(
            ["wrk", "-t1", f"-c{CONNECTIONS}", f"-d{seconds}s", "--timeout", "30s", "-s", script.name,
             *(["-H", header] if header else []), url], text=True)
    rate = re.search(r"Requests/sec: *([\d.]+)", output)
    if not rate or not float(rate[1]) or "Non-2xx" in output or "Socket errors" in output:
        raise SystemExit(f"requests have failed:\n{output}")
    return float(rate[1])


class WithHttp(Cluster):
    def start(self, number: int) -> subprocess.Popen:
        if number == 0:
            taken = set(re.findall(r":(\d+)", str(self.commands)))
            free = [port for port in free_ports(4 * len(self.ports)) if str(port) not in taken]
            self.http = {port: f"127.0.0.1:{free.pop()}" for port in self.ports}
        self.commands[number] += ["--http-listen", self.http[self.ports[number]]]
        return super().start(number)


class Gateway(Etcd):
    WRITE = json.dumps({"key": base64.b64encode(KEY).decode(), "value": base64.b64encode(VALUE).decode()})
    READ = json.dumps({"key": base64.b64encode(KEY).decode(), "serializable": True})

    def run(self, url: str, *_: object) -> None:
        """The first write, for which the start waits."""
        subprocess.run(["curl", "-s", "-o", "/dev/null", "-d", self.WRITE, f"{url}/v3/kv/put"], check=False)


def tidemark(seconds: int) -> dict[str, float]:
    key, value = KEY.decode(), VALUE.decode()
    with WithHttp(3) as cluster:
        followers = cluster.followers()
        leader = next(port for port in cluster.ports if port not in followers)
        at_leader, at_follower = (f"http://{cluster.http[port]}/v1/keys/{key}" for port in (leader, followers[0]))
        put = urllib.request.Request(at_leader, json.dumps(value).encode(), method="PUT")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(put) as written:
            token = written.headers["Tidemark-Session"]
        # The token as an object, which the line protocol reads faster than its text.
        session = cluster.ask(leader, {"type": "read", "key": key, "session": token})["session"]

        def lines(port: int, **body: object) -> float:
            result = load([port], CONNECTIONS, seconds, key=key, **body)
            if result["errors"]:
                raise SystemExit(f"requests have failed: {result}")
            return result["per_second"]

        return {"HTTP reads": wrk(at_follower, seconds, header=f"Tidemark-Session: {token}"),
                "line reads": lines(followers[0], type="ryw_read", session=session, max_staleness_ms=1000),
                "HTTP writes": wrk(at_leader, seconds, "PUT", json.dumps(value)),
                "line writes": lines(leader, type="write", value=value, session={})}


def etcd(seconds: int) -> dict[str, float]:
    with Gateway() as cluster:
        leader = next(url for url in cluster.urls if cluster.status(url)[1])
        follower = next(url for url in cluster.urls if url != leader)
        return {"etcd reads": wrk(f"{follower}/v3/kv/range", seconds, "POST", Gateway.READ),
                "etcd writes": wrk(f"{leader}/v3/kv/put", seconds, "POST", Gateway.WRITE)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=5)
    options = parser.parse_args()
    for program in ("etcd", "wrk", "curl"):
        if not shutil.which(program):
            raise SystemExit(f"{program} is not in PATH: apt-get install etcd-server wrk curl")
    rounds = [tidemark(options.seconds) | etcd(options.seconds) for _ in range(options.rounds)]
    for kind, title in ("reads", "token reads at a follower"), ("writes", "durable writes"):
        print(f"{title}: HTTP {statistics.median(one[f'HTTP {kind}'] for one in rounds):,.0f}/s")
        for other, name in ("line", "the line protocol"), ("etcd", "etcd's JSON gateway"):
            rate = statistics.median(one[f"{other} {kind}"] for one in rounds)
            ratio = statistics.median(one[f"HTTP {kind}"] / one[f"{other} {kind}"] for one in rounds)
            print(f"  {ratio:.2f} times {name} ({rate:,.0f}/s; median of {len(rounds)} rounds)")


if __name__ == "__main__":
    main()
