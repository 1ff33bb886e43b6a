"""Times a prefix scan at one node of Tidemark and at one of etcd, from their own state."""
import base64
import contextlib
import json
import pathlib
import re
import shutil
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator

from beside_etcd import field, request
from lines import Lines
from nodes import Cluster, free_ports

PREFIX, END = "key/3/", "key/30"
VALUE = "v" * 128
BATCH = 4000
ROUNDS = 9


def batches(keys: int) -> Iterator[list[str]]:
    for first in range(0, keys, BATCH):
        yield [f"key/{i % 10}/{i:010}" for i in range(first, min(first + BATCH, keys))]


def check_count(store: str, answer: bytes, keys: int) -> None:
    if answer.count(VALUE.encode()) != len(range(3, keys, 10)):
        raise SystemExit(f"{store} has not answered with a tenth of the keys: {answer[:200]!r}")


def time_tidemark(keys: int) -> float:
    with Cluster(1) as cluster, contextlib.closing(Lines(cluster.ports[0])) as lines:
        for batch in batches(keys):
            lines.ask(type="txn", txn=[["w", key, VALUE] for key in batch])
        times = []
        for _ in range(ROUNDS):
            pages: list[bytes] = []
            after: dict[str, str] = {}
            begun = time.monotonic()
            while True:
                pages.append(lines.ask(type="scan", prefix=PREFIX, limit=100_000, last_write_index=0, **after))
                following = re.search(rb'"next": "([^"]*)"', pages[-1][-1000:])
                if not following:
                    break
                after = {"after": following[1].decode()}
            times.append(time.monotonic() - begun)
            check_count("Tidemark", b"".join(pages), keys)
    return statistics.median(times)


def put_into_etcd(url: str, batch: list[str]) -> None:
    value = base64.b64encode(VALUE.encode()).decode()
    puts = [{"requestPut": {"key": base64.b64encode(key.encode()).decode(), "value": value}} for key in batch]
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"{url}/v3/kv/txn", json.dumps({"success": puts}).encode(), timeout=120) as answer:
        answer.read()


def range_of_etcd(url: str, folder: pathlib.Path) -> tuple[float, bytes]:
    """Over gRPC, which is faster than etcd's JSON."""
    message = field(1, PREFIX.encode()) + field(2, END.encode()) + field(7, 1)  # 7: serializable
    (folder / "request").write_bytes(request(message))
    done = subprocess.run(
        ["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", "-H", "content-type: application/grpc", "-H",
         "te: trailers", "--data-binary", f"@{folder}/request", "-o", f"{folder}/answer", "-w", "%{time_total}",
         f"{url}/etcdserverpb.KV/Range"], stdout=subprocess.PIPE, check=True)
    return float(done.stdout), (folder / "answer").read_bytes()


def time_etcd(keys: int) -> float:
    url, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    with tempfile.TemporaryDirectory(prefix="etcd-") as folder, subprocess.Popen(
            ["etcd", "--data-dir", f"{folder}/data", "--max-txn-ops", str(BATCH), "--listen-client-urls", url,
             "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
             "--initial-cluster", f"default={peer}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as etcd:
        try:
            while etcd.poll() is None:
                with contextlib.suppress(OSError):
                    put_into_etcd(url, ["first"])
                    break
                time.sleep(0.2)
            for batch in batches(keys):
                put_into_etcd(url, batch)
            times = []
            for _ in range(ROUNDS):
                seconds, answer = range_of_etcd(url, pathlib.Path(folder))
                check_count("etcd", answer, keys)
                times.append(seconds)
        finally:
            etcd.kill()
    return statistics.median(times)


def compare_scans(keys: int) -> tuple[float, float | None]:
    """Returns the seconds of Tidemark, and those of etcd if it is installed."""
    return time_tidemark(keys), time_etcd(keys) if shutil.which("etcd") and shutil.which("curl") else None
