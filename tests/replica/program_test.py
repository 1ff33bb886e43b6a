"""`node replica` as a program: its options, its signals, and Tidemark's clients in front of it."""
import concurrent.futures
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import unittest

import tidemark
from fleet import NEW, FleetTest
from loopback import NODE, TIMEOUT, wait_for
from rig.nodes import Node
from rig.programs import CLIENT

JAVASCRIPT = """
const { Client, Session } = require("./clients/js");
(async () => {
  const db = new Client();
  const session = new Session();
  const flags = db.mirror("flags/");
  await session.run(async () => {
    await db.put("flags/beta", true);
    await db.increment("count");
    console.log(JSON.stringify([await flags.get("flags/beta"), ...await Promise.all([db.get("count"), db.get("flags/beta")])]));
  });
  console.log((await db.read("early", { session: new Session("new") })).servedBy);
  db.close();
})();
"""


def run(*command, **variables):
    return subprocess.run(command, env={"PATH": os.environ["PATH"], **variables}, capture_output=True, text=True,
                          errors="replace", timeout=TIMEOUT, check=False)


class Options(FleetTest):
    def test_they_come_from_a_file_the_environment_and_flags(self):
        (node,) = self.cluster()
        session = node.write("b/x", 1)
        replica = Node(self.stack, "unused")
        (self.dir / "replica.toml").write_text(f'from = ["{node.client}"]\nid = "file"\nprefix = "a/"\nhttp-listen = "{replica.http}"\n')
        command = [NODE, "replica", "--config", self.dir / "replica.toml", "--id=flag", "--client-listen", replica.client]
        variables = {"TIDEMARK_ID": "variable", "TIDEMARK_PREFIX": "b/"}
        self.assertIn('prefix = "b/"  # TIDEMARK_PREFIX\n', run(*command, "--print-config", **variables).stdout)
        self.stack.start(command, replica.http_port, env=variables)
        wait_for(replica.is_ready)
        self.assertEqual(replica.read("b/x", session), (1, "flag"))
        self.assertNotIn("unknown", replica.log())

    def test_wrong_ones_end_it_with_a_message(self):
        (self.dir / "two").write_text("a.b c.d\n")
        (self.dir / "node.toml").write_text('data-dir = "/var/lib/tidemark"\n')
        own = Node(self.stack, "r")
        self.assertIn("--from is missing", run(NODE, "replica").stderr)
        for flag, message in [("--from=127.0.0.1:99999", "--from: "), ("--from=http://127.0.0.1", "--from: "),
                              ("--from=n1=127.0.0.1", "without a name"), ("--stale-if-error-ms=any", "needs --http-listen"),
                              (b"--prefix=\xff", "--prefix is not valid UTF-8"),
                              ("--id=a\nb", "--id must"), ("--stale-if-error-ms=1GB", "--stale-if-error-ms: "),
                              (f"--token-file={self.dir}/none", "--token-file: "), (f"--token-file={self.dir}/two", "and nothing else"),
                              (f"--ca={self.dir}/two", f"{self.dir}/two"), (f"--cert={self.dir}/two", "--cert and --key"),
                              (f"--tokens={self.dir}/two", "without TLS"), (f"--config={self.dir}/node.toml", "data-dir"),
                              ("--data-dir=here", "--data-dir"), ("--memory-guard=much", "give auto, off")]:
            with self.subTest(flag):
                done = run(NODE, "replica", "--from", own.peer, "--client-listen", own.client, flag)
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertIn(message, done.stderr)

    def test_a_prefix_that_looks_like_a_mistake_gets_a_warning(self):
        (node,) = self.cluster()
        for prefix, cause in [("flags/*", "no wildcard"), ("a/,b/", "a list"), ("a/ b/", "a list"), ('"flags/"', "has quotes"),
                              ("'flags/'", "has quotes"), ("flags/ ", "white space")]:
            replica = self.replica([node], f"--prefix={prefix}", ready=False)
            wait_for(lambda replica=replica, cause=cause: cause in replica.log(), cause)
        plain = self.replica([node], "--prefix=my flags/")
        wait_for(lambda: "has loaded" in plain.log())
        self.assertNotIn("--prefix", plain.log())


class LittleMemory(FleetTest):
    def writes_held(self, *flags, clients, each, value):
        """Returns how many writes a replica with 256 MiB lets wait for an upstream that is down."""
        replica = self.replica([Node(self.stack, "down")], "--memory-guard=256MiB", "--request-timeout-ms=1h", *flags,
                               patient=False, ready=False)
        write = json.dumps({"type": "write", "msg_id": 2, "key": "x", "value": value}).encode() + b"\n"
        for number in range(1, clients + 1):
            client = self.enterContext(socket.create_connection((replica.host, replica.client_port), TIMEOUT))
            replies = self.enterContext(client.makefile("rb"))
            # A connection may have only a few open requests before its first answer.
            client.sendall(b'{"type": "echo", "msg_id": 1, "echo": 0}\n')
            self.assertIn(b"echo_ok", replies.readline())
            client.sendall(write * each)

            def is_refused(client=client):
                return select.select([client], [], [], 0)[0]

            wait_for(lambda sent=number * each: is_refused() or replica.metrics()["open_requests"] == sent)
            if is_refused():
                self.assertIn(b"has too many open requests", replies.readline())
        return replica.metrics()["open_requests"]

    def test_it_lowers_the_bytes_of_open_requests_unless_the_flag_sets_them(self):
        load = {"clients": 11, "each": 1, "value": "v" * 900_000}
        self.assertEqual(self.writes_held(**load), 10)  # a twelfth of the reserve of 112 MiB
        self.assertEqual(self.writes_held("--max-open-bytes=64MiB", **load), 11)

    def test_it_lowers_the_number_of_open_requests(self):
        self.assertEqual(self.writes_held(clients=15, each=960, value=0), 14_336)  # one for each 8 KiB of the reserve


class Signals(FleetTest):
    def test_sigterm_answers_the_watchers_and_sends_the_subscribers_elsewhere(self):
        (node,) = self.cluster()
        upper = self.replica([node])
        lower = self.replica([upper, node])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            watcher = pool.submit(upper.ask, type="changes", session={}, max_wait_ms=60_000)
            wait_for(lambda: upper.metrics()["open_requests"] == 1)
            upper.process.terminate()
            self.assertEqual((watcher.result()["changes"], upper.process.wait()), ([], 0))
        self.assertEqual(lower.read("x", node.write("x", 1)), (1, "r2"))

    def test_sighup_reloads_the_tokens_and_keeps_the_copy(self):
        (node,) = self.cluster()
        old = self.new_token("own", "app", "read")
        replica = self.replica([node], f"--tokens={self.dir}/own", "--insecure-network")
        replica.token = self.new_token("own", "app", "read")
        replica.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "were reloaded" in replica.log())
        self.assertEqual(replica.web.get("/v1/keys/x", NEW | {"Authorization": f"Bearer {old}"}).status, 401)
        self.assertEqual(replica.metrics()["replica_loads_total"], 1)

    def test_sighup_reloads_the_certificates_for_upstreams_and_reports_a_missing_file(self):
        subprocess.run([NODE, "certs", self.dir / "certs", "n1"], check=True, capture_output=True)
        ca = self.dir / "certs/client-ca.pem"
        replica = self.replica([Node(self.stack, "down")], f"--ca={ca}", ready=False)
        replica.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "the certificates for upstreams were reloaded" in replica.log())
        ca.unlink()
        replica.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "The former certificate for upstreams stays in use" in replica.log())


class Clients(FleetTest):
    def setUp(self):
        super().setUp()
        (self.node,) = self.cluster()
        self.node.write("early", 0)
        self.sidecar = self.replica([self.node])

    def test_the_command_line(self):
        script = "write a/x 1; get a/x --if-behind wait; read a/x; count a/; status"
        done = run(CLIENT, "--connect", self.sidecar.client, "--json", "--stop-on-error", "-c", script)
        self.assertEqual(done.returncode, 0, done)
        _, got, read, counted, status = map(json.loads, done.stdout.splitlines())
        self.assertEqual((got["value"], got["served_by"], read["value"], counted["count"]), (1, "r1", 1, 1))
        self.assertIn("replica", json.dumps(status))
        done = run(CLIENT, "--connect", self.sidecar.client, "backup", self.dir / "backup")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("ask a node of the cluster", done.stdout + done.stderr)

    def test_python(self):
        db = tidemark.Client(self.sidecar.http, timeout=TIMEOUT)
        self.addCleanup(db.close)
        flags = db.mirror("flags/")
        with tidemark.session():
            db.put("flags/beta", True)
            self.assertEqual((db.increment("count"), flags.get("flags/beta")), (1, True))
            self.assertEqual((db.get("count"), db.count(prefix="flags/")), (1, 1))
        with tidemark.session("new"):
            self.assertEqual(db.read("early").served_by, "r1")

    @unittest.skipUnless(shutil.which("node"), "Node.js is not installed")
    def test_javascript(self):
        done = run("node", "-e", JAVASCRIPT, TIDEMARK_URL=self.sidecar.http)
        self.assertEqual(done.stdout, "[true,1,true]\nr1\n", done.stderr)


class Steps(FleetTest):
    def test_the_metrics_count_each_event_loop_iteration(self):
        replica = self.replica(self.cluster())
        before = replica.metrics()
        for _ in range(10):
            replica.ask(type="status")
        after = replica.metrics()
        self.assertGreaterEqual(after["step_seconds_count"], before["step_seconds_count"] + 10)
        self.assertGreater(after["step_seconds_sum"], 0)
        self.assertGreater(after["longest_step_cpu_seconds"], 0)


if __name__ == "__main__":
    unittest.main()
