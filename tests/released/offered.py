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

LISTS = Path(__file__).absolute().parents[2] / "testdata/released/lists"
READ = "max_staleness_ms=1000&if_behind=wait&max_wait_ms=100"

# The client and the read replica of the releases search the texts of errors for these.
PHRASES = ["nothing was done:", "nothing was done.", "may still happen:", "may have happened:", "may have been before:",
           "was not executed:", "never will;", "(--change-history-bytes):", " limit BYTES`", "without --tokens",
           "outside the prefixes"]


def load(path: Path) -> Facts:
    return {name: words.split() for name, words in (line.rsplit(" ->", 1) for line in path.read_text().splitlines())}


def add(facts: Facts, path: Path) -> None:
    """Adds names and facts to a list, which keeps all that it has, in the same order."""
    merged = load(path) if path.exists() else {}
    for name, words in facts.items():
        merged.setdefault(name, []).extend(words)
    path.write_text("".join(" ".join([name, "->", *dict.fromkeys(words)]) + "\n" for name, words in merged.items()))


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
    elif path in (".replicas[].age_ms", ".replicas[].lag"):  # null in a replica's first report, and then a number
        yield path
    else:
        yield f"{path or '.'}:{type(value).__name__}"


def peer_tls(node: Path, folder: Path) -> list[str]:
    """Flags for TLS between nodes, without which neither the status nor the metrics show a certificate."""
    subprocess.run([node, "certs", "certs", "any=127.0.0.1"], cwd=folder, stdout=subprocess.DEVNULL, check=True)
    return ["--peer-ca=certs/peer-ca.pem", "--peer-cert=certs/any.pem", "--peer-key=certs/any.key",
            "--peer-cert-name=tidemark:node/any"]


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


def routes(node: Path, folder: Path, at_replica: bool = False) -> Facts:
    """The status, the media type, the headers and the fields of the reply to each request of routes.txt, in order.

    $NAME stands for what an earlier reply has said. A request's headers and its body each follow a `|`."""
    facts: Facts = {}
    said: dict[str, Any] = {}
    with Served(node, folder, ["n1"], *peer_tls(node, folder), http=True) as cluster:
        asked = start_asked(cluster, at_replica)
        for request in load(LISTS / "routes.txt"):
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
    with Served(node, folder, ["n1", "n2"], "--learners", "n2", *peer_tls(node, folder), http=True) as cluster:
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


def commands(node: Path, client: Path, folder: Path) -> Facts:
    """The exit status of each command of commands.txt, in order."""
    (folder / "value").write_text("1")
    with Served(node, folder, ["n1"]) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="write", key="first", value=1)
        connect = [client, "--connect", cluster.address("n1"), "--timeout-ms", str(TIMEOUT_S * 1000)]
        return {command: [str(subprocess.run([*connect, *shlex.split(command)], cwd=folder, stdin=subprocess.DEVNULL,
                                             stdout=subprocess.DEVNULL, check=False).returncode)]
                for command in load(LISTS / "commands.txt")}
