"""Finds out what programs offer, as names with facts about each. A later release may add both, but drop none."""

import itertools
import json
import re
import shlex
import string
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from nodes import TIMEOUT_S, Served, wait_for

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
OUTAGE = "stale_if_error_ms=any"
REQUESTS_OF_0_4 = [
    *REQUESTS,
    "PUT /v1/key?key=..&ttl_ms=86400000&if_index=0 | 1",
    f"GET /v1/key?key=..&{READ}&{OUTAGE}&prefer_follower=true | Tidemark-Session: $session",
    "GET /v1/key?key=..&linearizable=true",
    "DELETE /v1/key?key=.. | If-Match: W/$etag",
    f"GET /v1/keys/a/1?{READ}&stale_if_error_ms=5000 | Tidemark-Session: $session",
    f"GET /v1/keys?limit=1&{READ}&{OUTAGE} | Tidemark-Session: $session | X-Forwarded-Prefix: /kv",
    f"GET /v1/changes?key=a/1&since=$since&{READ}&{OUTAGE}",
    (f"POST /v1/batch-read?meta=true&{READ}&{OUTAGE} | Content-Type: application/json | Tidemark-Session: $session"
     ' | {"keys": ["a/1", 7, "missing"]}'),
    'POST /v1/batch-read?linearizable=true | Content-Type: application/json | {"keys": ["a/1"]}',
    ("POST /v1/txn | Content-Type: application/json"
     ' | [["add", "n", 1], ["set_ttl", "n", 60000], ["set_ttl_if_none", "n", 1], ["delete", "n", null]]'),
    *(f"OPTIONS {path}" for path in ("/", "/livez", "/readyz")),
]
REQUESTS_OF_0_5 = [*REQUESTS_OF_0_4, "GET /v1/replicas", "GET /readyz?member=true", "OPTIONS /readyz?member"]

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
COMMANDS_OF_0_4 = [
    *COMMANDS, f"mget a/1 a/2 --meta {READ_FLAGS}", "batch_read a/1 --leader", "increment n 2 --ttl 1h", "incr n",
    "txn add n 1 set_ttl n 1h set_ttl_if_none n 1h delete d", "take n", "take missing", "delete-prefix a/",
    "lock job --ttl 1h --max-wait 0 -- printenv TIDEMARK_FENCING_TOKEN", "lock job --ttl 1h -- sh -c 'exit 7'", "backup -",
]
COMMANDS_OF_0_5 = [
    *COMMANDS_OF_0_4, "replicas", "members add n1 127.0.0.1:1 --if-missing",
    "backup folder --keep 2 --metrics-file backup.prom --fail-on-foreign",
]
COMMANDS_OF_0_6 = [
    *COMMANDS_OF_0_5, "limit 2GiB", "limit 1.5GB", "write e 1 --ttl 1h30m", "get e --max-wait 1.5s", "delete --help",
    "lock job --ttl 1h --conflict-exit-code 9 -- true", "backup s3://bucket/file", "quit",
]
COMMANDS_OF_0_7 = [
    *COMMANDS_OF_0_6, "import exported --if-missing", "write e 1 --ttl 1w", "write e 1 --ttl '1h 30min'",
    "--route nearest get e", "--route ordered get e",
]
COMMANDS_OF_0_9 = [
    *COMMANDS_OF_0_7, "get e --last-write-index 1", "get e --trace", "--trace get e", "status leader",
    "-c 'use leader' -c 'get e'", "-h",
]

# The client and the read replica of the releases search the texts of errors for these.
PHRASES = ["nothing was done:", "nothing was done.", "may still happen:", "may have happened:", "may have been before:",
           "was not executed:", "never will;", "(--change-history-bytes):", " limit BYTES`", "without --tokens",
           "outside the prefixes"]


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
    elif path == ".replicas[].age_ms":  # null in a replica's first report, and then a number
        yield path
    else:
        yield f"{path or '.'}:{type(value).__name__}"


def start_asked(cluster: Served, at_replica: bool) -> str:
    """Starts the cluster, and returns the name of the node or replica that is to be asked."""
    cluster.start_all("--bootstrap")
    cluster.call("n1", type="write", key="first", value=1)
    if not at_replica:
        return "n1"
    cluster.start_replica("r1", [cluster.address("n1")], "--http-max-staleness-ms", "600000")
    cluster.await_copy("r1")
    cluster.call("r1", type="ryw_read", key="first", session={}, max_staleness_ms=600_000, if_behind="wait")
    return "r1"


def routes(node: Path, folder: Path, requests: Iterable[str], at_replica: bool = False) -> Facts:
    """The status, the media type, the headers and the fields of the reply to each request."""
    facts: Facts = {}
    said: dict[str, Any] = {}
    with Served(node, folder, ["n1"], http=True) as cluster:
        asked = start_asked(cluster, at_replica)
        for request in requests:
            if at_replica:  # so that the reply does not depend on how fast the feed is
                cluster.await_copy(asked, cluster.ask("n1", type="status")["applied_index"])
            line, *parts = string.Template(request).substitute(said).split(" | ")
            if at_replica:
                line = line.replace(READ, "max_staleness_ms=600000&if_behind=wait&max_wait_ms=100")
            method, target = line.split()
            body = parts.pop() if parts and method in ("PUT", "POST") else None
            with cluster.http(asked, method, target, dict(part.split(": ") for part in parts), body) as reply:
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


def metrics(node: Path, folder: Path, at_replica: bool = False) -> Facts:
    """The type and the labels of each metric, at a leader that has a peer, or at its replica."""
    with Served(node, folder, ["n1", "n2"], "--learners", "n2", http=True) as cluster:
        asked = start_asked(cluster, at_replica)
        with cluster.http(asked, "GET", "/metrics") as reply:
            return metrics_in(reply.read().decode())


def metrics_in(text: str) -> Facts:
    facts: Facts = {}
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.MULTILINE):
        samples = "".join(re.findall(rf"^{name}(?:_bucket)?\{{.*", text, re.MULTILINE))
        facts[name] = [kind, *(label if label in ("cluster_id", "version", "le", "upstream") else f"{label}={value}"
                               for label, value in re.findall(r'(\w+)="(.*?)"', samples))]
    return facts


def rights(node: Path, folder: Path, tokens: Iterable[str]) -> Facts:
    """The requests that each access token of the file `tokens` may make."""
    facts: Facts = {}
    with Served(node, folder, ["n1"], "--tokens", "tokens", "--insecure-network", http=True) as cluster:
        cluster.start_all("--bootstrap")
        for token in tokens:
            facts[token] = []
            for method, key in itertools.product(("GET", "PUT"), ("shop/a", "shop", "flags/a", "my%20%C3%BC:a")):
                with cluster.http("n1", method, f"/v1/keys/{key}", {"Authorization": f"Bearer {token}"}, "1") as reply:
                    if reply.status not in (401, 403):
                        facts[token].append(f"{method} {key}")
    return facts


def phrases(node: Path, folder: Path) -> Facts:
    """The PHRASES in some errors, with _ for a space. A $ follows one that ends the text."""
    facts: Facts = {}

    def provoke(case: str, name: str = "n1", **request: Any) -> None:
        text = cluster.ask(name, **request).get("text", "")
        found = [one for one in PHRASES if one in text] + [one + "$" for one in PHRASES if text.endswith(one)]
        facts[case] = [one.replace(" ", "_") for one in found]

    def once(seq: int, first_unanswered: int = 1) -> dict[str, Any]:
        return {"client": opened["client"], "key": opened["key"], "seq": seq, "first_unanswered": first_unanswered}

    write: dict[str, Any] = {"type": "write", "key": "k", "value": 1}
    with Served(node, folder, ["n1", "n2"], "--learners", "n2", "--change-history-bytes", "1024",
                "--max-value-bytes", "2000") as cluster:
        cluster.start("n1", "--bootstrap", "--request-timeout-ms", "120000")
        cluster.start("n2", "--bootstrap", "--request-timeout-ms", "3000")  # only this timeout is awaited
        opened = cluster.call("n1", type="open")
        since = cluster.call("n1", type="scan")["since"]
        provoke("an access token", type="auth", token="a.b")
        provoke("too large", **write | {"value": "v" * 3000})
        provoke("too large, with an id", **write | {"value": "v" * 3000}, once=once(1))
        provoke("another cluster's session", **write, session=since | {"cluster": "00000001"})
        cluster.call("n1", **write, once=once(1))
        provoke("a reused seq", **write | {"value": 2}, once=once(1))
        cluster.call("n1", type="fate", write_id={"writer": opened["client"], "key": opened["key"], "seq": 2})
        provoke("cancelled", **write, once=once(2))
        cluster.call("n1", **write, once=once(3, first_unanswered=3))
        provoke("forgotten", **write, once=once(1))
        for _ in range(5):
            cluster.call("n1", **write | {"value": "v" * 1000})
        provoke("compacted", type="changes", since=since)
        cluster.call("n1", type="set_limit", max_data_bytes=1)
        provoke("data full", **write | {"key": "new"})
        cluster.call("n2", **write)
        cluster.kill("n1")
        provoke("an open outcome", "n2", **write)
    (folder / "three").mkdir()
    with Served(node, folder / "three", ["n1", "n2", "n3"]) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", **write)
        cluster.kill("n3")
        # While n3 still counts as answering, the wrong changed_at keeps n2 from being removed.
        removal: dict[str, Any] = {"type": "remove_member", "node": "n2", "changed_at": 1 << 40}
        wait_for(lambda: cluster.ask(cluster.leader(["n1", "n2"]), **removal).get("reason") == "no_quorum", "no_quorum")
        provoke("no quorum", cluster.leader(["n1", "n2"]), **removal)
    (guarded := folder / "guarded").mkdir()
    token = subprocess.check_output([node, "token", "tokens", "shop", "write:shop/"], cwd=guarded, text=True).strip()
    with Served(node, guarded, ["n1"], "--tokens", "tokens", "--insecure-network") as cluster:
        cluster.start_all("--bootstrap")
        cluster.token = token
        provoke("a key outside the prefixes", **write)
        provoke("a scan outside the prefixes", type="scan")
    return facts


def commands(node: Path, client: Path, folder: Path, lines: Iterable[str]) -> Facts:
    """The exit status of each command of the client."""
    (folder / "value").write_text("1")
    with Served(node, folder, ["n1"]) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="write", key="first", value=1)
        connect = [client, "--connect", cluster.address("n1"), "--timeout-ms", str(TIMEOUT_S * 1000)]
        return {command: [str(subprocess.run([*connect, *shlex.split(command)], cwd=folder, stdin=subprocess.DEVNULL,
                                             stdout=subprocess.DEVNULL, check=False).returncode)]
                for command in lines}
