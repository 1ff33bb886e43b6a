"""Lets the programs of a release write what is kept of it.

    python3 -B tests/released/make.py RELEASE PROGRAMS

PROGRAMS is a folder with that release's `node`, from 3293cd5b on its `client_cli`, for 3293cd5b its
`token`, and from 05b83ef8 on its `harness`. From 1d17fce3 on, the packages in this tree must be those
of the release too, and `clients/testing/run` stands in place of `python3 -B`.
"""

import concurrent.futures
import contextlib
import functools
import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import offered
from make_sessions import expiring_markers, moving_sessions, web_sessions
from nodes import Body, Cluster, Piped, Served, wait_for
from packages import run_script
from samples import RELEASES, SAMPLES_FOLDER

THREE = ["n1", "n2", "n3"]
SNAPSHOTS = ("--snapshot-log-bytes", "65536")
# A restore counts the age of a backup, and the samples must outlive that.
LIFETIME_MS = 10 * 365 * 86_400_000
ODD_KEYS = [7, "7", 1.5, None, "", "ü\n\t\x01\x7f\"\\/\u2028😀", [1, [2]], {"b": 1, "a": {"é": []}}]
KEYS = [*ODD_KEYS, "filler", "list", "cas", "created", "deleted", "scalar", "atomic", "cancelled",
        "released", "foreign", "in session", "late", "overruled", "pending"]


def append(key: str, value: Any) -> Body:
    return {"type": "txn", "txn": [["append", key, value], ["r", key, None]]}


def write_keys(cluster: Cluster) -> Body:
    """Every kind of command, before a snapshot and behind it. Returns what its client knows."""
    first, last = cluster.names[0], cluster.names[-1]
    opened = cluster.call(first, type="open")
    writer = {field: opened[field] for field in ("client", "key") if field in opened}

    def once(seq: int, **more: int) -> Body:
        return {"once": {**writer, "seq": seq, **more}}

    def cancel(seq: int) -> None:
        key = {"key": writer["key"]} if "key" in writer else {}
        fate = cluster.call(first, type="fate",
                            write_id={"writer": writer["client"], "seq": seq, **key})
        assert fate["outcome"] == "cancelled", fate

    for key in [*ODD_KEYS, "cas", "deleted", "scalar"]:
        cluster.call(last, type="write", key=key, value={"was": key})
    cluster.call(first, **append("list", "before the snapshot"), **once(2))
    cluster.call(first, type="cas", key="cas", to=0, **{"from": 0}, **once(3))
    cancel(4)
    for _ in range(9):
        cluster.call(first, type="write", key="filler", value="f" * 8000)
    for name in cluster.names:
        wait_for(lambda name=name: any(cluster.folder.glob(f"data/{name}/snapshot-*")), "snapshot")

    cluster.call(last, **append("list", "before the snapshot"), **once(2))
    cluster.call(last, **append("list", "under a used id"), **once(3, first_unanswered=3))
    cluster.call(last, **append("list", "with a lower seq"), **once(1))
    cancel(5)
    for seq in (4, 5):
        cluster.call(last, type="write", key="cancelled", value=seq, **once(seq))
    retried = {**append("list", "behind the snapshot"), **once(7, first_unanswered=7)}
    cluster.call(first, **retried)
    commit_index = cluster.call(last, **retried)["commit_index"]
    cluster.ask(last, type="write", key="released", value=6, **once(6))
    cluster.call(last, type="cas", key="cas", to="swapped", **{"from": {"was": "cas"}})
    cluster.call(last, type="cas", key="cas", to="mismatch", **{"from": 0})
    cluster.call(last, type="cas", key="created", to=1, create_if_not_exists=True, **{"from": 0})
    cluster.call(last, type="txn", txn=[["w", "atomic", 1], ["append", "scalar", 1]])
    for key in ("deleted", "filler"):
        cluster.call(last, type="delete", key=key)
    session = cluster.call(last, type="write", key="in session", value=1, session={})["session"]
    for wrong in ({"stamp": "00000001"}, {"cluster": "00000001"}, {"index": 1 << 40}):
        cluster.call(last, type="write", key="foreign", value=wrong, session={**session, **wrong})
    session = cluster.call(last, type="write", key="in session", value=2, session=session)["session"]
    return {"session": session, "retried": retried, "commit_index": commit_index}


def last_index(cluster: Cluster, name: str) -> int:
    return cluster.ask(name, type="status")["last_index"]


def await_equal_logs(cluster: Cluster) -> None:
    wait_for(lambda: len({last_index(cluster, name) for name in cluster.names}) == 1, "equal logs")


def served_single(programs: Path, folder: Path) -> Body:
    token = subprocess.check_output([programs / "token", "tokens", "app", "write"], cwd=folder)
    (folder / "app.token").write_bytes(token)
    (folder / "app.token").chmod(0o600)
    with Served(programs / "node", folder, ["n1"], *SNAPSHOTS, "--record", "recording",
                "--tokens", "tokens", "--insecure-network") as cluster:
        cluster.token = token.decode().strip()
        cluster.start("n1", "--bootstrap")
        known = write_keys(cluster)
        printed = subprocess.check_output(
            [programs / "client_cli", "--connect", cluster.address("n1"), "--token-file",
             "app.token", "--session-file", "session", "write", "late", "1"], cwd=folder, text=True)
        known.update(token=printed.strip(), keys=cluster.read("n1", KEYS))
        cluster.stop("n1")
    return known


def served_cluster(programs: Path, folder: Path) -> Body:
    (folder / "recordings").mkdir()
    with Served(programs / "node", folder, THREE, *SNAPSHOTS, "--record", "recordings/") as cluster:
        cluster.start_all("--bootstrap")
        known = write_keys(cluster)
        leader = cluster.leader(THREE)
        cluster.kill(leader)
        cluster.start(leader)
        cluster.call(leader, type="write", key="late", value=1)
        known["keys"] = cluster.read("n1", KEYS)
        await_equal_logs(cluster)
        for name in THREE:
            cluster.stop(name)
    return known


def piped_single(programs: Path, folder: Path) -> Body:
    with Piped(programs / "node", folder, ["n1"], *SNAPSHOTS) as cluster:
        cluster.start_all()
        known = write_keys(cluster)
        cluster.kill("n1")
        cluster.start("n1")
        cluster.call("n1", type="write", key="late", value="the last write")
        return {**known, "keys": cluster.read("n1", KEYS)}


def piped_cluster(programs: Path, folder: Path) -> Body:
    """n1 has the longest log, but its end was overruled. The next leader has one entry more than
    the third node, which is not committed."""

    def append_in_vain(name: str, key: str, times: int) -> None:
        end = last_index(cluster, name) + times
        for _ in range(times):
            cluster.send(name, type="write", key=key, value=1)
        wait_for(lambda: last_index(cluster, name) == end, "the entries")
        cluster.call(name, type="ryw_read", key=key, last_write_index=0)

    with Piped(programs / "node", folder, THREE, *SNAPSHOTS,
               "--election-timeout-ms", "2000", "4000") as cluster:
        cluster.start_all()
        known = write_keys(cluster)
        assert cluster.leader(THREE) == "n1"
        await_equal_logs(cluster)
        cluster.cut_off = {"n1"}
        append_in_vain("n1", "overruled", 10)
        leader = cluster.leader(["n2", "n3"])
        cluster.call(leader, type="write", key="late", value=1)
        keys = cluster.read(leader, KEYS)
        cluster.cut_off.add(leader)
        append_in_vain(leader, "pending", 1)
        wait_for(lambda: cluster.ask(leader, type="status")["role"] != "leader", "its end")
    return {**known, "keys": keys, "most_complete": leader}


def piped_emptied(programs: Path, folder: Path) -> Body:
    """n3 has lost its data, and was sent a snapshot. It has no vote."""
    with Piped(programs / "node", folder, THREE, *SNAPSHOTS) as cluster:
        cluster.start_all()
        known = write_keys(cluster)
        cluster.kill("n3")
        shutil.rmtree(folder / "data/n3")
        cluster.start("n3")
        cluster.call("n3", type="write", key="late", value=1)
        await_equal_logs(cluster)
        assert cluster.ask("n3", type="status")["learner"]
        return {**known, "keys": cluster.read("n1", KEYS)}


def piped_long_list(programs: Path, folder: Path) -> Body:
    """A list of 3 MB, in a log of many segments of which the first ones were dropped."""
    with Piped(programs / "node", folder, ["n1"], "--segment-bytes", "262144", "--max-line-bytes",
               "65536", "--snapshot-log-bytes", "2000000") as cluster:
        cluster.start_all()
        for i in range(50):
            cluster.call("n1", type="txn", txn=[["append", "list", f"{i}" + "l" * 60_000]])
        wait_for(lambda: not (folder / "data/n1/log-0000000000000001").exists(), "a shorter log")
        return {"keys": cluster.read("n1", ["list"])}


def piped_long_lines(programs: Path, folder: Path) -> Body:
    keys = ["k" * 1_200_000, "value"]
    with Piped(programs / "node", folder, ["n1"], "--max-line-bytes", "3000000") as cluster:
        cluster.start_all()
        cluster.call("n1", type="write", key=keys[0], value=1)
        cluster.call("n1", type="write", key=keys[1], value="v" * 2_500_000)
        return {"keys": cluster.read("n1", keys)}


def write_lifetimes(cluster: Cluster, prefix: str) -> None:
    """Keys with a lifetime, one that has lost it, and one that has expired."""
    first = cluster.names[0]
    cluster.call(first, type="write", key=prefix + "lease", value=1, if_index=0, ttl_ms=LIFETIME_MS)
    cluster.call(first, type="write", key=prefix + "lease", value="refused", if_index=0)
    cluster.call(first, type="write", key=prefix + "kept", value=1, ttl_ms=86_400_000)
    version = cluster.call(first, type="read", key=prefix + "kept", meta=True)["mod_index"]
    cluster.call(first, type="txn", txn=[["if_index", prefix + "kept", version],
                                         ["w", prefix + "kept", 2]])
    cluster.call(first, type="write", key=prefix + "expired", value=1, ttl_ms=1)
    wait_for(lambda: cluster.call(first, type="read", key=prefix + "expired").get("code") == 20,
             "the key to expire")


def write_counters(cluster: Cluster, prefix: str) -> list[Body]:
    """Uses the operations of levels 3 and 5, if the release has them. Returns each request with its remembered outcome."""
    level = cluster.call("n1", type="status", meta=True)["level"]
    if level < 3:
        return []
    opened = cluster.call("n1", type="open")
    request = {"type": "txn", "once": {"client": opened["client"], "key": opened["key"], "seq": 1},
               "txn": [["add", prefix + "counter", 5], ["add", prefix + "counter", -7], ["w", prefix + "taken", "ü"],
                       ["delete", prefix + "taken", None], ["set_ttl", prefix + "lease", LIFETIME_MS - 1000],
                       ["set_ttl_if_none", prefix + "lease", 1], *([["w_keep_ttl", prefix + "lease", 2]] if level >= 5 else [])]}
    return [{"request": request, "txn": cluster.call("n1", **request)["txn"]}]


def client_of(programs: Path, cluster: Served, *words: str) -> str:
    return subprocess.check_output([programs / "client_cli", "--connect", cluster.address("n1"),
                                    *words], cwd=cluster.folder, text=True)


def write_versions(programs: Path, cluster: Served) -> Body:
    """Adds versions, lifetimes and a data limit to write_keys, in the snapshot and in the log."""
    write_lifetimes(cluster, "snapshot/")
    outcomes = write_counters(cluster, "snapshot/")
    client_of(programs, cluster, "limit", "1000000000")
    known = write_keys(cluster)
    write_lifetimes(cluster, "log/")
    known["outcomes"] = outcomes + write_counters(cluster, "log/")
    token = client_of(programs, cluster, "--session-file", "session", "write", "late", "1").strip()
    with cluster.http("n1", "GET", "/v1/keys/late") as reply:
        etag = reply.getheader("ETag")
    return {**known, "token": token, "etag": etag, "lifetime_ms": LIFETIME_MS, "keys": cluster.read("n1", KEYS),
            "items": cluster.call("n1", type="scan", meta=True)["items"]}


def versioned_single(programs: Path, folder: Path) -> Body:
    with Served(programs / "node", folder, ["n1"], *SNAPSHOTS, "--record", "recording",
                http=True) as cluster:
        cluster.start_all("--bootstrap")
        known = write_versions(programs, cluster)
        client_of(programs, cluster, "export", "export.jsonl")
        client_of(programs, cluster, "backup", "backup")
        known["backup_time"] = time.time()
        known["token_after_backup"] = client_of(programs, cluster, "write", "short", "1",
                                                "--ttl", "3s").strip()
        cluster.stop("n1")
    return known


def versioned_cluster(programs: Path, folder: Path) -> Body:
    (folder / "recordings").mkdir()
    with Served(programs / "node", folder, THREE, *SNAPSHOTS, "--record", "recordings/",
                http=True) as cluster:
        cluster.start_all("--bootstrap")
        known = write_versions(programs, cluster)
        leader = cluster.leader(THREE)
        cluster.kill(leader)
        cluster.start(leader)
        cluster.call(leader, type="read", key="late")
        await_equal_logs(cluster)
        for name in THREE:
            cluster.stop(name)
    return known


def restored_single(programs: Path, folder: Path) -> Body:
    """A cluster that was restored from a backup, and so knows the tokens of the cluster before."""
    known = versioned_single(programs, folder)
    shutil.rmtree(folder / "data")
    subprocess.run([programs / "node", "restore", "backup", "--data-dir", "data", "--id", "n1"],
                   cwd=folder, check=True)
    for path in folder.iterdir():
        if path.is_file():
            path.unlink()
    with Served(programs / "node", folder, ["n1"]) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="read", key="late")
        cluster.stop("n1")
    return known


def forced_single(programs: Path, folder: Path) -> Body:
    """A cluster that was forced, and so has stored the id of the cluster before."""
    known = versioned_single(programs, folder)
    for path in folder.iterdir():
        if path.is_file():
            path.unlink()
    with Served(programs / "node", folder, ["n1"]) as cluster:
        cluster.start_all(f"--force-new-cluster={known['session']['cluster']}")
        cluster.call("n1", type="read", key="late")
        cluster.stop("n1")
    return known


def feeding_single(programs: Path, folder: Path) -> Body:
    """The recording of a node that feeds a replica, through which a client writes and reads."""
    with Served(programs / "node", folder, ["n1"], "--record", "recording") as cluster:
        replica = offered.start_asked(cluster, at_replica=True)
        write_lifetimes(cluster, "log/")
        for number in range(5):
            cluster.await_copy(replica, cluster.call(replica, **append("list", number))["commit_index"])
            cluster.call(replica, type="batch_read", keys=["list"], linearizable=True)
        cluster.stop(replica)
        cluster.stop("n1")
    shutil.rmtree(folder / "data")
    return {}


def held_lock(programs: Path, folder: Path) -> Body:
    """The node is killed while the client holds a lock."""
    name = "jobs/ü 1"
    with Served(programs / "node", folder, ["n1"]) as cluster:
        cluster.start_all("--bootstrap")
        with subprocess.Popen([programs / "client_cli", "--connect", cluster.address("n1"), "lock", name, "--ttl", "24h",
                               "--", "cat"], stdin=subprocess.PIPE) as holder:
            (item,) = wait_for(lambda: cluster.call("n1", type="scan", meta=True)["items"], "the lock")
            cluster.kill("n1")
            holder.kill()
    return {"name": name, "release": {"type": "delete", "key": item["key"], "if_index": item["mod_index"]}}


def prefix_tokens(programs: Path, folder: Path, remark: str = "shop/ and others") -> Body:
    """A tokens file with prefixes, a repeated id and words after a hash, and what each token may do."""
    tokens = [subprocess.check_output([programs / "node", "token", "tokens", *line.split()], cwd=folder, text=True).strip()
              for line in ("shop admin", "shop write:shop/,read:flags/", "odd write:my%20%C3%BC:,read:*", "all write")]
    (folder / "tokens").write_text((folder / "tokens").read_text().rstrip() + f" {remark}\n")
    rights = offered.rights(programs / "node", folder, tokens)
    shutil.rmtree(folder / "data")
    return rights


def backup_folder(programs: Path, folder: Path) -> Body:
    """A node, and a folder with its three scheduled backups. In each, the key `taken` has the backup's number."""
    with Served(programs / "node", folder, ["n1"]) as cluster:
        cluster.start_all("--bootstrap")
        files = []
        for number in 1, 2, 3:
            cluster.call("n1", type="write", key="taken", value=number)
            files.append(client_of(programs, cluster, "backup", "backups", "--keep", "3", "--metrics-file", "backup.prom").strip())
        cluster.stop("n1")
    return {"files": files}


def dumped_backup(programs: Path, folder: Path) -> Body:
    """Adds the keys of the backup, as `node dump --export` prints them, to versioned_single."""
    known = versioned_single(programs, folder)
    (folder / "dump.jsonl").write_bytes(subprocess.check_output([programs / "node", "dump", "backup", "--export"], cwd=folder))
    return known


def limited_reads(programs: Path, folder: Path) -> Body:
    """The memory guard has limited the values that are kept for retries, both in the snapshot and in the log."""
    def limits() -> int:
        return cluster.log("n1").count("is short of memory")

    def read() -> None:
        opened = cluster.call("n1", type="open")
        sent.append({"type": "txn", "txn": [["r", "large", None], ["add", "count", 1]],
                     "once": {"client": opened["client"], "key": opened["key"], "seq": 1}})
        cluster.call("n1", **sent[-1])

    sent: list[Body] = []
    with Served(programs / "node", folder, ["n1"], "--memory-guard", "64MiB", "--record", "recording",
                "--record-bytes", "1GiB") as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="write", key="large", value="v" * 500_000)
        for _ in range(30):
            read()
        assert limits() == 1
        client_of(programs, cluster, "backup", "backup")  # which takes a snapshot
        for key in range(60):  # More data leaves less room for the kept values.
            cluster.call("n1", type="write", key=key, value="v" * 500_000)
            if limits() > 1:
                break
        read()
        assert limits() > 1
        kept = [cluster.ask("n1", **request)["type"] == "txn_ok" for request in sent]
        cluster.stop("n1")
    return {"requests": sent, "kept": kept}


def far_follower(programs: Path, folder: Path) -> Body:
    """The recordings of a cluster whose leader hands over to the preferred voter, and whose follower n3 then forwards
    reads while it catches up over a slow link."""
    (folder / "recordings").mkdir()
    with Served(programs / "node", folder, THREE, "--prefer-leader", "n2", "--record", "recordings/",
                "--election-timeout-ms", "2000", "3000", "--heartbeat-ms", "200", relayed=True) as cluster:
        cluster.start_all("--bootstrap")
        cluster.leader(["n2"])
        link = cluster.relay("n3")
        link.delay, link.bytes_per_s = 0.04, 200_000
        with concurrent.futures.ThreadPoolExecutor(40) as pool:
            reads = []
            for key in range(40):
                session = cluster.call("n2", type="write", key=key, value="v" * 10_000, session={})["session"]
                options = [{}, {"max_wait_ms": 1}, {"if_behind": "redirect"}, {"prefer_follower": False}][key % 4]
                reads.append(pool.submit(cluster.call, "n3", type="ryw_read", key=key, session=session, **options))
            served_by = [read.result()["served_by"] for read in reads]
        assert {"n2", "n3"} <= set(served_by), served_by
        for name in "n3", "n1", "n2":
            cluster.stop(name)
    shutil.rmtree(folder / "data")
    return {"served_by": served_by}


def saved_configurations(programs: Path, folder: Path) -> Body:
    """The output of --print-config, which operators save as their configuration."""
    for command, flags in {"serve": "--id n1 --cluster n1=127.0.0.1,n2=db2,n3=db3 --data-dir data --prefer-leader n1,n2",
                           "replica": "--id r1 --from 127.0.0.1:1,127.0.0.1:2 --prefix flags/"}.items():
        printed = subprocess.check_output([programs / "node", command, *flags.split(), "--print-config"], cwd=folder)
        (folder / f"{command}.toml").write_bytes(printed)
    return {}


def compressed_load(programs: Path, folder: Path) -> Body:
    """What a node answers a replica that takes compressed pages."""
    request = {"type": "feed", "kind": "subscribe", "loads": True, "deltas": True, "zstd": True}
    with Served(programs / "node", folder, ["n1"]) as cluster:
        cluster.start_all("--bootstrap")
        cluster.call("n1", type="txn", txn=[["w", f"key/{number}", "ü" * number] for number in range(100)])
        known = {"request": request, "page": cluster.ask("n1", **request), "status": cluster.ask("n1", type="status", meta=True),
                 "scan": cluster.call("n1", type="scan", meta=True, session={})}
        cluster.stop("n1")
    assert known["page"]["type"] == "compressed", known["page"]
    return known


def growing_lists(programs: Path, folder: Path) -> Body:
    """The recording of a burst of appends to long lists. How many appends fit into a step depends on the lists' blocks."""
    with Piped(programs / "node", folder, ["n1"], "--record", "recording") as cluster:
        cluster.start_all()
        for key in range(8):
            cluster.call("n1", type="write", key=key, value=["v" * (900 + 100_000 * key)])
        for number in range(400):
            cluster.send("n1", type="txn", txn=[["append", key, "e" * number] for key in range(8)])
        cluster.call("n1", type="write", key="late", value=1)
    shutil.rmtree(folder / "data")
    return {}


@contextlib.contextmanager
def small_leader(programs: Path, folder: Path, *flags: str) -> Iterator[Served]:
    """Two nodes with 256 MiB each. Only the recording of its leader n1 is kept."""
    with Served(programs / "node", folder, ["n1", "n2"], "--memory-guard", "256MiB", "--prefer-leader", "n1",
                "--election-timeout-ms", "10000", "11000", "--heartbeat-ms", "500", "--request-timeout-ms", "60000",
                *flags, relayed=True) as cluster:
        cluster.start("n1", "--bootstrap", "--record", "recording", "--record-bytes", "1GiB")
        cluster.start("n2", "--bootstrap")
        cluster.leader(["n1"])
        cluster.call("n1", type="write", key="short", value=1)
        await_equal_logs(cluster)
        yield cluster
        await_equal_logs(cluster)
        for name in "n2", "n1":
            cluster.stop(name)
    shutil.rmtree(folder / "data")


def waiting_deletions(programs: Path, folder: Path, refuses_reads: bool = False) -> Body:
    """The recording of a leader at which so many transactions wait to delete a large value that it refuses more."""
    with small_leader(programs, folder) as cluster, concurrent.futures.ThreadPoolExecutor(20) as pool:
        for key in range(2):
            cluster.call("n1", type="write", key=key, value="v" * 950_000)
        cluster.relay("n2").flows.clear()
        deletions = [pool.submit(cluster.ask, "n1", type="txn", txn=[["delete", number % 2]]) for number in range(20)]
        wait_for(lambda: any(deletion.done() for deletion in deletions), "a refusal")
        for request in {"type": "status"}, {"type": "ryw_read", "key": "short", "last_write_index": 1}:
            reply = cluster.ask("n1", **request)
            assert reply.get("code") == (11 if refuses_reads else None), reply
        cluster.relay("n2").flows.set()
        outcomes = [deletion.result().get("reason", "ok") for deletion in deletions]
        assert set(outcomes) == {"ok", "overloaded"}, outcomes
    return {"outcomes": outcomes}


def lagging_follower(programs: Path, folder: Path, overfills: bool = False) -> Body:
    """The recording of a leader that has more long entries for a follower than the queue for that follower holds."""
    with small_leader(programs, folder, "--learners", "n2", "--snapshot-log-bytes", "128MiB") as cluster:
        cluster.relay("n2").flows.clear()
        for _ in range(19):
            cluster.call("n1", type="write", key="long", value="v" * 900_000)
        if overfills:
            wait_for(lambda: "further messages to it are dropped" in cluster.log("n1"), "a full queue")
        cluster.relay("n2").flows.set()
    return {}


def changing_members(programs: Path, folder: Path) -> Body:
    """The recordings of a cluster with a replaced learner, a cancelled change of members and an outage."""

    def ask(client: str, dest: str, **body: Any) -> Body:
        return {"src": client, "dest": dest, "body": {"msg_id": 1, **body}}

    def read(client: str, **options: Any) -> Body:
        return ask(client, "n2", type="ryw_read", key="x", max_staleness_ms=10_000, stale_if_error_ms="any", **options)

    (folder / "recordings").mkdir()
    record = ["--record", f"{folder}/recordings/"]
    pause = {"advance_ms": 1_500}
    lines = [{"start": THREE, "args": ["--learners", "n3", *record]}, ask("c1", "n1", type="write", key="x", value=1), pause,
             {"start": ["n4"], "args": record}, {"hold_entries": "n4"},
             ask("c2", "n1", type="replace_member", node="n3", by="n4", wait=True), pause,
             {"heal": True}, pause,
             ask("c3", "n1", type="add_member", node="n5", wait=True), ask("c4", "n1", type="remove_member", node="n5"), pause,
             read("c5"), pause, {"kill": "n1"}, pause, read("c6", prefer_follower=False), {"advance_ms": 11_000}]
    transcript = folder / "run.jsonl"
    transcript.write_text("".join(json.dumps(line) + "\n" for line in lines))
    subprocess.run([programs / "harness", "replay", "--update", "--node", programs / "node", transcript], check=True)
    transcript.unlink()
    return {}


def chart_objects(folder: Path, values: str) -> offered.Facts:
    import chart  # Only the latest release needs helm.

    return chart.objects(RELEASES[-1], folder, values_file=values)


# Only the latest release adds to these lists, because an earlier one would refuse some of their requests.
LISTINGS: dict[str, Callable[[Path, Path], offered.Facts]] = {
    "lists/routes": lambda programs, folder: offered.routes(programs / "node", folder),
    "lists/replica_routes": lambda programs, folder: offered.routes(programs / "node", folder, at_replica=True),
    "lists/metrics": lambda programs, folder: offered.metrics(programs / "node", folder),
    "lists/replica_metrics": lambda programs, folder: offered.metrics(programs / "node", folder, at_replica=True),
    "lists/commands": lambda programs, folder: offered.commands(programs / "node", programs / "client_cli", folder),
    "lists/phrases": lambda programs, folder: offered.phrases(programs / "node", folder),
    "lists/python": lambda *_: run_script("python_names.py"),
    "lists/javascript": lambda *_: run_script("javascript_names.js"),
    f"{RELEASES[-1]}/chart": lambda _, folder: chart_objects(folder, "values.yaml"),
    f"{RELEASES[-1]}/replicas_chart": lambda _, folder: chart_objects(folder, "replicas_values.yaml"),
}
SAMPLES_OF_0_4 = {"single": versioned_single, "cluster": versioned_cluster, "restored": restored_single,
                  "feeding": feeding_single, "lock": held_lock, "tokens": prefix_tokens, "web": web_sessions}
SAMPLES_OF_0_6 = {**SAMPLES_OF_0_4, "single": dumped_backup, "backups": backup_folder,
                  "web": functools.partial(web_sessions, sites=("django", "express", "fastify"))}
SAMPLES_OF_0_7 = {**SAMPLES_OF_0_6, "kept_reads": limited_reads, "far": far_follower, "configurations": saved_configurations}
SAMPLES_OF_0_8 = {**SAMPLES_OF_0_7, "moving": moving_sessions, "compressed": compressed_load, "lists": growing_lists}
SAMPLES_OF_0_9 = {**SAMPLES_OF_0_8, "moving": expiring_markers,
                  "compact": functools.partial(web_sessions, sites=("express", "fastify"), compact=True)}
SAMPLES_OF_0_10 = {**SAMPLES_OF_0_9, "deletions": waiting_deletions, "lagging": lagging_follower}
SAMPLES_OF_0_14 = {**SAMPLES_OF_0_10, "changes": changing_members}
SAMPLES_OF_0_16 = {**SAMPLES_OF_0_14, "forced": forced_single,
                   "tokens": functools.partial(prefix_tokens, remark="# shop/ and others")}
SAMPLES: dict[str, dict[str, Callable[[Path, Path], Body]]] = {
    "66259eb1": SAMPLES_OF_0_16,
    "1f85c316": SAMPLES_OF_0_16,
    "effe706a": SAMPLES_OF_0_14,
    "05b83ef8": SAMPLES_OF_0_14,
    "492a44cc": SAMPLES_OF_0_10,
    "4135b40f": SAMPLES_OF_0_10,
    "79f7e9b0": SAMPLES_OF_0_10,
    "fbb5706c": SAMPLES_OF_0_10,
    "e8bb32c7": {**SAMPLES_OF_0_9, "deletions": functools.partial(waiting_deletions, refuses_reads=True),
                 "lagging": functools.partial(lagging_follower, overfills=True)},
    "316dc22c": SAMPLES_OF_0_8,
    "fbbc2ba5": SAMPLES_OF_0_7,
    "426d0031": SAMPLES_OF_0_6,
    "b30c5f9d": {**SAMPLES_OF_0_4, "backups": backup_folder},
    "ab4b5c65": SAMPLES_OF_0_4,
    "1d17fce3": {"single": versioned_single, "cluster": versioned_cluster,
                 "restored": restored_single, "web": web_sessions},
    "3293cd5b": {"single": served_single, "cluster": served_cluster},
    "2ea0cca": {"single": piped_single, "cluster": piped_cluster, "emptied": piped_emptied,
                "long_list": piped_long_list, "long_lines": piped_long_lines},
}


def anonymous(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return member


def main(release: str, programs: str) -> None:
    for name, write in SAMPLES[release].items():
        with tempfile.TemporaryDirectory() as temporary:
            folder = Path(temporary)
            known = write(Path(programs).resolve(), folder)
            (folder / "known.json").write_text(json.dumps(known, indent=1) + "\n")
            with tarfile.open(SAMPLES_FOLDER / release / f"{name}.tar.xz", "w:xz") as archive:
                for path in sorted(folder.iterdir()):
                    archive.add(path, path.name, filter=anonymous)
    if release != RELEASES[-1]:
        return
    for name, find in LISTINGS.items():
        with tempfile.TemporaryDirectory() as temporary:
            offered.add(find(Path(programs).resolve(), Path(temporary)), SAMPLES_FOLDER / f"{name}.txt")


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in SAMPLES:
        sys.exit(__doc__)
    main(*sys.argv[1:])
