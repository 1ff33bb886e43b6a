"""Finds out what programs offer, as names with facts about each. A later release may add both, but drop none."""

import json
import re
import shlex
import string
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from nodes import TIMEOUT_S, Served

Facts = dict[str, list[str]]

# In this order, on a new cluster. $NAME stands for what an earlier reply has said. Headers and the body follow a `|`.
READ = "max_staleness_ms=1000&if_behind=wait&max_wait_ms=100"
REQUESTS = [
    "POST /v1/clients | Content-Type: application/json | {}",
    "PUT /v1/keys/a/0 | If-None-Match: * | 0",
    "GET /v1/changes?prefix=a/",
    "PUT /v1/keys/a/1?ttl_ms=86400000&if_index=0 | Tidemark-Once: $client:1:$key | Tidemark-Session: $session | 1",
    "PUT /v1/keys/a/1?ttl_ms=86400000 | If-Match: $etag | 2",
    "PUT /v1/keys/a/1 | If-None-Match: * | 3",
    f"GET /v1/keys/a/1?{READ}&prefer_follower=true | Tidemark-Session: $session",
    "GET /v1/keys/a%2F1?linearizable | If-None-Match: $etag",
    "HEAD /v1/keys/a/1 | If-Match: *",
    "GET /v1/keys/missing | Tidemark-Session: new",
    "GET /v1/keys/a/1 | Tidemark-Session: 00000001:1:1:00000001",
    f"GET /v1/keys?prefix=a/&limit=1&meta=true&{READ}&prefer_follower=true | Tidemark-Session: $session",
    "GET /v1/keys?start=a&end=b&after=a/1&reverse=1&keys_only&linearizable=true",
    "GET /v1/keys?after_json=7&count_only=true",
    f"GET /v1/changes?prefix=a/&since=$since&limit=10&meta=true&{READ}",
    "GET /v1/changes?key=a/1&since=$since&keys_only=true",
    "GET /v1/changes?prefix=a/ | Accept: text/event-stream | Last-Event-ID: $since",
    'POST /v1/txn | Content-Type: application/json | {"txn": [["if_index", "b", 0], ["append", "b", 1], ["r", "b", null]]}',
    'POST /v1/txn | Content-Type: application/json | [["w", 7, 1]]',
    "DELETE /v1/keys/a/0?if_index=1",
    "DELETE /v1/keys/a/0 | If-Match: *",
    'PUT /v1/limit | {"max_data_bytes": 1000000000}',
    *(f"GET {path}" for path in ("/v1/status", "/v1/members", "/v1/backup", "/v1/openapi.json", "/livez", "/readyz",
                                 "/metrics", "/", "/live.css", "/live.js", "/live.json")),
]

# In this order, on a new cluster. flags.txt has the flags that are not those of one command.
READ_FLAGS = "--max-staleness 1s --if-behind wait"
COMMANDS = [
    "write a/1 1 --ttl 1h --if-index 0", "set a/2 --file value", "put a/3 --json-file value", "read a/1 --meta",
    f"get a/1 --explain --max-wait 100 --meta {READ_FLAGS}", "ryw a/1 --leader", "ryw_read a/1 --index 1",
    "cas b 1 2 --create", "txn if_index c 0 w c 1 append d 1 r d", "delete b --if-index 1", "delete b", "del c",
    *(f"{command} {flags}" for command in ("keys", "scan")
      for flags in ("a/ --limit 1 --after a/1 --meta --leader", f"--start a --end b --reverse {READ_FLAGS}")),
    "count a/", f"watch a/ --for 1ms --limit 1 --keys-only {READ_FLAGS}", "watch --key a/1 --for 1ms",
    "export exported --prefix a/", "import exported", "backup saved", "backup check saved",
    "status", "ping", "health", "members", "limit 1000000000", "limit none", "session", "help",
]


def save(facts: Facts, path: Path) -> None:
    path.write_text("".join(f"{name} -> {' '.join(dict.fromkeys(words))}\n" for name, words in facts.items()))


def load(path: Path) -> Facts:
    return {name: words.split() for name, words in (line.rsplit(" -> ", 1) for line in path.read_text().splitlines())}


def dropped(released: Facts, today: Facts) -> Facts:
    missing = {name: [word for word in words if word not in today.get(name, ())] for name, words in released.items()}
    return {name: words for name, words in missing.items() if words}


def fields(value: Any, path: str = "") -> Iterator[str]:
    """Yields the path and the type of each part of a JSON value."""
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from fields(inner, f"{path}.{name}")
    elif isinstance(value, list) and value:
        for inner in value:
            yield from fields(inner, f"{path}[]")
    else:
        yield f"{path or '.'}:{type(value).__name__}"


def routes(node: Path, folder: Path) -> Facts:
    """The status, the media type, the headers and the fields of the reply to each request."""
    facts: Facts = {}
    said: dict[str, Any] = {}
    with Served(node, folder, ["n1"], http=True) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="write", key="first", value=1)
        for request in REQUESTS:
            line, *parts = string.Template(request).substitute(said).split(" | ")
            method, target = line.split()
            body = parts.pop() if parts and method in ("PUT", "POST") else None
            with cluster.http("n1", method, target, dict(part.split(": ") for part in parts), body) as reply:
                headers = {name.lower(): value for name, value in reply.getheaders()}
                media_type = headers.get("content-type", "").partition(";")[0]
                facts[request] = [str(reply.status), *filter(None, [media_type]),
                                  *(name for name in sorted(headers) if re.match("tidemark-|etag|link", name))]
                if media_type.endswith("json") and method != "HEAD" and "openapi" not in target:
                    value = json.load(reply)
                    facts[request] += fields(value)
                    if isinstance(value, dict):
                        said = value | said
                said |= {name.removeprefix("tidemark-"): headers[name]
                         for name in ("etag", "tidemark-session") if name in headers}
    return facts


def metrics(node: Path, folder: Path) -> Facts:
    """The type and the labels of each metric, at a leader that has a peer."""
    facts: Facts = {}
    with Served(node, folder, ["n1", "n2"], "--learners", "n2", http=True) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="write", key="first", value=1)
        with cluster.http("n1", "GET", "/metrics") as reply:
            text = reply.read().decode()
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.MULTILINE):
        samples = "".join(re.findall(rf"^{name}(?:_bucket)?\{{.*", text, re.MULTILINE))
        facts[name] = [kind, *(label if label in ("cluster_id", "version", "le") else f"{label}={value}"
                               for label, value in re.findall(r'(\w+)="(.*?)"', samples))]
    return facts


def commands(node: Path, client: Path, folder: Path) -> Facts:
    """The exit status of each command of the client."""
    (folder / "value").write_text("1")
    with Served(node, folder, ["n1"]) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="write", key="first", value=1)
        connect = [client, "--connect", cluster.address("n1"), "--timeout-ms", str(TIMEOUT_S * 1000)]
        return {command: [str(subprocess.run([*connect, *shlex.split(command)], cwd=folder, stdin=subprocess.DEVNULL,
                                             stdout=subprocess.DEVNULL, check=False).returncode)]
                for command in COMMANDS}
