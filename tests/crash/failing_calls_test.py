#!/usr/bin/env python3
"""Makes each system call of the real programs fail in turn (failing_calls.cc).

Each time, the program has all acknowledged writes, or it ends with a message and has them at its next start.
"""
import argparse
import collections
import os
import re
import shutil
import subprocess
import sys

sys.dont_write_bytecode = True
from loopback import NODE, TIMEOUT, Node, ProcessExitedError, Stack, members, wait_for

CLIENT = os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli")
LIBRARY = os.path.abspath(os.environ.get("FAILING_CALLS", "tests/crash/failing_calls.so"))
SMALL = ["--segment-bytes", 1 << 18, "--max-line-bytes", 1 << 16, "--min-snapshot-log-bytes", 1 << 18]


def check_end(status, log):
    assert status > 0, f"it has ended with status {status}: {log[-500:]}"
    last = "\n".join(log.splitlines()[-5:]).lower()
    assert re.search("error|refuses|cannot|no backup", last), f"it has ended without a message: {log[-500:]}"


class Scenario:
    """`prepare` runs once. `run` begins with the node's directory as that has left it."""
    flags = SMALL
    kinds = ()  # of the calls that fail; empty: all

    def __init__(self, stack):
        self.stack, self.node, self.keys = stack, Node(stack, "n1", http=False), {}
        self.nodes, self.dir, self.file = [self.node], stack.dir / "n1", stack.dir / "backup"
        self.prepare()
        self.node.kill()
        self.saved_keys = dict(self.keys)
        shutil.copytree(self.dir, stack.dir / "saved")

    def reset(self):
        self.node.kill()
        shutil.rmtree(self.dir, ignore_errors=True)
        shutil.copytree(self.stack.dir / "saved", self.dir)
        self.keys = dict(self.saved_keys)
        self.stack.log_file(self.node.client_port).write_text("")

    def start(self, *flags, env=None, node=None):
        node = node or self.node
        node.start("--cluster", members(self.nodes), "--data-dir", self.stack.dir / node.name, "--io-threads", 1,
                   *self.flags, *flags, env=env)

    def ask(self, node=None, **body):
        """Repeats a request while it is refused for the moment."""
        def answer():
            reply = (node or self.node).ask(**body)
            return reply.get("code") not in (11, 13) and reply
        reply = wait_for(answer, body["type"])
        assert reply["type"] != "error", reply
        return reply

    def write(self, count, length=20, padding=0, node=None):
        for _ in range(count):
            key, value = f"k/{len(self.keys)}", os.urandom(10).hex() * (length // 20)
            self.ask(node, type="txn", txn=[["w", key, value], ["w", "padding", "p" * padding]])
            self.keys[key] = value

    def check(self):
        found, after = {}, {}
        while True:
            page = self.ask(type="scan", prefix="k/", limit=10_000, max_staleness_ms=0, if_behind="wait", **after)
            found.update((item["key"], item["value"]) for item in page["items"])
            if page.get("next") is None:
                break
            after = {"after": page["next"]}
        lost = [key for key, value in self.keys.items() if found.get(key) != value]
        assert not lost, f"{len(lost)} of {len(self.keys)} acknowledged writes are lost"

    def await_snapshot(self, index):
        wait_for(lambda: self.ask(type="status").get("snapshot_index", 0) >= index, "a snapshot")

    def serve(self, env, work, *flags):
        try:
            self.start(*flags, env=env)
            work()
            self.check()
        except ProcessExitedError as ended:
            check_end(ended.status, self.node.log())
        except OSError:
            check_end(self.node.process.wait(TIMEOUT), self.node.log())
        self.node.kill()
        self.start(*flags)
        self.check()

    def command(self, *words, env=None):
        done = subprocess.run([str(word) for word in words], env={**os.environ, **(env or {})}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT, check=False)
        if done.returncode != 0:
            check_end(done.returncode, done.stdout)
        return done.returncode == 0

    def back_up(self, env=None, may_fail=False):
        """The client waits its whole timeout for a node that has ended, so a backup that may fail gets little time."""
        timeout = f"--timeout-ms={2 if may_fail else TIMEOUT}s"
        return self.command(CLIENT, "--connect", self.node.client, timeout, "backup", self.file, env=env)

    def restore(self, env=None):
        return self.command(NODE, "restore", self.file, "--data-dir", self.dir, "--id", "n1", env=env)

    def check_backup(self):
        self.node.kill()
        shutil.rmtree(self.dir)
        assert self.restore()
        self.start("--bootstrap")
        self.check()

    def prepare(self):
        self.start("--bootstrap")
        self.write(8, length=50_000)
        self.await_snapshot(1)
        self.write(3)


class LongLog(Scenario):
    """The log is applied by several threads while it is read, and the snapshot before it is loaded by two."""
    flags = ()

    def prepare(self):
        self.start("--bootstrap", "--snapshot-log-bytes", 1 << 30)
        for key in range(12):
            self.ask(type="write", key=key, value="v" * 900_000)
        self.write(3)
        assert self.back_up()
        self.write(80, padding=500_000)

    def run(self, env):
        self.serve(env, lambda: None)


class Snapshot(Scenario):
    def run(self, env):
        def work():
            index = self.ask(type="status")["last_index"]
            self.write(16, padding=50_000)
            self.await_snapshot(index + 1)
        self.serve(env, work)


class CatchUp(Scenario):
    """A learner is sent a snapshot and entries. The leader restarts, or it would notice that the disk is put back."""
    flags = (*SMALL, "--learners", "n1")

    def prepare(self):
        self.leader = Node(self.stack, "n0", http=False)
        self.nodes.append(self.leader)
        for node in self.nodes:
            self.start("--bootstrap", node=node)
        self.write(3, node=self.leader)
        self.check()
        self.node.kill()
        self.write(40, length=10_000, padding=40_000, node=self.leader)

    def run(self, env):
        self.leader.kill()
        self.start(node=self.leader)
        self.serve(env, lambda: self.await_snapshot(1))


class ReceiveManyKeys(CatchUp):
    """Several threads fill the tables and sort the keys."""
    kinds = ("thread",)

    def prepare(self):
        super().prepare()
        for batch in range(100):
            writes = [["w", f"many/{batch}/{key}", os.urandom(60).hex()] for key in range(400)]
            self.ask(self.leader, type="txn", txn=writes)
        assert self.command(CLIENT, "--connect", self.leader.client, "backup", self.file)


class SendLog(Scenario):
    """The node leads, and a learner lacks entries that are only on the node's disk."""
    flags = ("--learners", "n2")
    kinds = ("open", "read")

    def prepare(self):
        self.learner = Node(self.stack, "n2", http=False)
        self.nodes.append(self.learner)
        for node in self.nodes:
            self.start("--bootstrap", node=node)
        self.write(1)
        self.learner.kill()
        for key in range(40):
            self.ask(type="write", key=key, value="v" * 900_000)
        assert self.back_up()
        self.write(45, padding=500_000)
        self.snapshot = self.ask(type="status")["snapshot_index"]

    def run(self, env):
        def has_caught_up():
            return self.ask(type="status")["last_index"] == self.ask(self.learner, type="status")["applied_index"]

        def work():
            wait_for(has_caught_up, "the learner")
            assert "FAIL_KIND" in env or self.ask(type="status")["snapshot_index"] == self.snapshot

        self.learner.kill()
        shutil.rmtree(self.stack.dir / "n2")
        self.start(node=self.learner)
        self.serve(env, work)


class SendBackup(Scenario):
    def run(self, env):
        self.file.unlink(missing_ok=True)
        self.serve(env, lambda: self.back_up(may_fail="FAIL_KIND" in env))
        if self.file.exists():
            self.check_backup()


class SaveBackup(Scenario):
    def run(self, env):
        self.file.unlink(missing_ok=True)
        self.start()
        if self.back_up(env, may_fail="FAIL_KIND" in env) or self.file.exists():
            self.check_backup()


class Restore(Scenario):
    def prepare(self):
        super().prepare()
        assert self.back_up()

    def run(self, env):
        shutil.rmtree(self.dir)
        assert self.restore(env) or self.restore(), "the second attempt has failed"
        self.start("--bootstrap")
        self.check()


class FoundFromBackup(Restore):
    def run(self, env):
        shutil.rmtree(self.dir)
        assert self.restore()
        self.serve(env, lambda: self.write(1), "--bootstrap")


def sweep(scenario, options):
    """Yields for each injected failure whether the program was right."""
    name, log = type(scenario).__name__, scenario.stack.dir / "calls"

    def run(**fault):
        scenario.reset()
        log.write_text("")
        scenario.run({"LD_PRELOAD": LIBRARY, "FAIL_LOG": str(log), **fault})
        return log.read_text().split()

    counts = collections.Counter(run())
    print(name, dict(counts), flush=True)
    assert counts["sync"], "the library sees no calls"
    for kind in options.kinds or scenario.kinds or counts:
        count = counts[kind]
        most = count if (name, kind) == ("LongLog", "thread") else options.per_kind or count
        for number in sorted({1 + (2 * i + 1) * count // (2 * most) for i in range(most)}):
            try:
                if run(FAIL_KIND=kind, FAIL_NUMBER=str(number)):
                    yield True
            except (AssertionError, OSError, ProcessExitedError, subprocess.TimeoutExpired) as problem:
                print(f"FAILED: {name}, {kind} {number}: {problem}", flush=True)
                yield False


def main():
    scenarios = {one.__name__: one for one in (LongLog, Snapshot, CatchUp, ReceiveManyKeys, SendLog, SendBackup,
                                               SaveBackup, Restore, FoundFromBackup)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--per-kind", type=int, help="only this many calls of each kind, evenly spread")
    parser.add_argument("--kinds", nargs="+")
    parser.add_argument("--scenarios", nargs="+", choices=scenarios, default=scenarios)
    options = parser.parse_args()
    results = []
    for name in options.scenarios:
        with Stack() as stack:
            results += sweep(scenarios[name](stack), options)
    print(f"{len(results)} failures were injected, and {results.count(False)} were handled wrongly")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
