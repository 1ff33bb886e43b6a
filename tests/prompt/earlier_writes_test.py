"""Each reading command sees the writes of earlier runs, or fails. Only an option can ask for old data."""

import concurrent.futures
import contextlib
import re
import subprocess
import unittest

from loopback import TIMEOUT, Node, Relay, Stack, members, wait_for
from rig.programs import CLIENT, ENVIRONMENT, new_token, run

PASTED = '{"type": "ryw_read", "key": "a/x"}'
# Each command, and what it prints if it has seen a/x change from "old" to "new", and the new key a/y.
READS = {
    ("get", "a/x"): "new",
    ("get", "a/x", "--meta"): "new",
    ("get", "a/x", "--leader"): "new",
    ("get", "a/x", "--if-behind", "wait"): "new",
    ("read", "a/x"): "new",
    ("mget", "a/x"): "new",
    ("scan", "a/"): "new",
    ("keys", "a/"): "a/y",
    ("count", "a/"): "^2$",
    ("export", "--prefix", "a/"): "new",
    ("txn", "r", "a/x"): "new",
    ("watch", "a/", "--limit", "1", "--for", "1s"): r"\A\Z",
    (PASTED,): "new",
    ("--session-file", "/dev/null", "get", "a/x"): "new",
    ("--raw", "-c", "get a/x; get a/x; get a/x"): r"\A(new\n){3}\Z",
    ("--raw", "-c", "get a/none --last-write-index 0; get a/x"): "new",
    ("--raw", "-c", "get a/none --max-staleness 1h; session reset; get a/x"): "new",
}


class EarlierWrites(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())
        self.flags, self.security, self.links = [], [], []

    def start(self, *flags):
        """Starts a leader, and a learner that lags without keeping writes from committing."""
        self.leader, self.follower = nodes = [Node(self.stack, name, relayed=True) for name in ("n1", "n2")]
        for node in nodes:
            node.start("--cluster", members(nodes), "--bootstrap", "--in-memory", "--learners=n2", *flags,
                       "--election-timeout-ms", "5000", "10000", "--request-timeout-ms=60000")
        self.links = [node.relay for node in nodes]
        self.write("a/x", "old")

    def start_replica(self, *flags):
        link = self.enterContext(contextlib.closing(Relay(self.leader.client_port)))
        self.links.append(link)
        replica = Node(self.stack, "r1")
        replica.start_replica([f"127.0.0.1:{link.port}"], *flags)
        return replica

    def command(self, node, *words, timeout_ms=60_000):
        return [CLIENT, "--connect", node.client, f"--timeout-ms={timeout_ms}", *self.flags, *words]

    def write(self, key, value):
        return run(*self.command(self.leader, "write", key, value)).stdout.strip()

    def await_copy(self, node):
        wait_for(lambda: f"served by {node.name}" in run(*self.command(node, "-c", "get a/x --if-behind wait")).stdout
                 and run(*self.command(node, "get", "a/x", "--last-write-index", "0")).stdout == '"old"\n')

    def change(self):
        run(*self.command(self.leader, "-c", "write a/x old; write a/x new; write a/y new"))

    def cut(self):
        for link in self.links:
            link.flows.clear()

    def read_all(self, node, timeout_ms, must_succeed):
        commands = {words: self.command(node, *words, timeout_ms=timeout_ms) for words in READS}
        commands["under a lock",] = self.command(self.leader, "lock", "a-lock", "--", *commands["get", "a/x"])

        def result(command):
            return subprocess.run(command, input="", capture_output=True, text=True, check=False, env=ENVIRONMENT, timeout=TIMEOUT)

        with concurrent.futures.ThreadPoolExecutor(len(commands)) as threads:
            for words, done in zip(commands, threads.map(result, commands.values()), strict=True):
                with self.subTest(words):
                    self.assertNotIn("old", done.stdout if done.returncode == 0 else "")
                    self.assertEqual(done.returncode == 0, must_succeed, done)
                    if must_succeed:
                        self.assertRegex(done.stdout, re.compile(READS.get(words, "new"), re.MULTILINE))

    def test_at_a_replica_that_is_cut_off(self):
        self.start()
        replica = self.start_replica()
        self.await_copy(replica)
        self.cut()
        self.change()
        self.read_all(replica, 1000, must_succeed=False)

        said = run(*self.command(replica, "get", "a/x", timeout_ms=300), status=1).stderr
        self.assertIn("--last-write-index 0", said)
        for option in ["--last-write-index", "0"], ["--max-staleness", "1h"], ["--stale-if-error-ms", "any"]:
            self.assertEqual(run(*self.command(replica, "get", "a/x", *option)).stdout, '"old"\n')
        run(*self.command(replica, "--session-file", str(self.stack.dir / "new"), "get", "a/x", timeout_ms=300), status=1)
        self.assertIn("--session is empty", run(*self.command(replica, "--session", "", "get", "a/x"), status=2).stderr)

    def test_at_a_follower_that_lags(self):
        self.start()
        self.await_copy(self.follower)
        for link in self.links:
            link.delay = link.delay_back = 1.0
        self.change()
        self.read_all(self.follower, 60_000, must_succeed=True)

    def test_explain_says_why_a_follower_with_all_entries_waits(self):
        self.start()
        self.await_copy(self.follower)
        for key in "a/x", "a/none":
            shown = run(*self.command(self.follower, "-c", f"get {key} --explain")).stdout
            self.assertIn("because its data was not known to be fresh enough", shown)

    def test_with_an_access_token_for_one_prefix(self):
        tokens, files = self.stack.dir / "tokens", {name: self.stack.dir / name for name in ("app", "replica")}
        for name, access in ("app", "write:a"), ("replica", "write"):
            files[name].touch(0o600)
            files[name].write_text(new_token(tokens, name, access))
        self.flags = ["--token-file", str(files["app"]), "--insecure-network"]
        self.start("--tokens", tokens, "--insecure-network")
        replica = self.start_replica("--tokens", tokens, "--token-file", files["replica"], "--insecure-network")
        self.await_copy(replica)
        self.cut()
        self.change()
        self.read_all(replica, 1000, must_succeed=False)
        self.links[-1].flows.set()
        self.read_all(replica, 60_000, must_succeed=True)

    def test_get_takes_one_request_and_with_a_token_needs_no_leader(self):
        self.start()
        token = self.write("a/x", "old")
        self.await_copy(self.follower)
        wait_for(lambda: self.follower.ask(type="status")["applied_index"] >= int(token.split(":")[1]))
        file = self.stack.dir / "session"
        file.write_text(f"{token}\n")
        for session in [], ["--session", token], ["--session-file", str(file)]:
            if session:
                self.cut()
            done = run(*self.command(self.follower, "--trace", *session, "get", "a/x"))
            self.assertEqual((done.stdout, len(re.findall(r"^to ", done.stderr, re.MULTILINE))), ('"old"\n', 1))


if __name__ == "__main__":
    unittest.main()
