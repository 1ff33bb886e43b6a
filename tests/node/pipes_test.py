"""Each file flag may name a pipe, and a node or replica that is still starting obeys signals."""
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import unittest

from loopback import TIMEOUT, in_background, wait_for
from rig.nodes import Node
from rig.programs import ENVIRONMENT, NODE, new_token, run
from rig.web import ask
from unattended import Case, await_log, await_members

FREE_PORTS = "--client-listen=127.0.0.1:0", "--http-listen=127.0.0.1:0"
DEV = "serve", "--dev", "--in-memory", "--peer-listen=127.0.0.1:0", *FREE_PORTS


class WithSecrets(Case):
    def setUp(self):
        super().setUp()
        certs = self.certs = self.dir / "certs"
        run(NODE, "certs", certs, "n1")
        self.token = new_token(self.dir / "tokens", "app", "write")
        (self.dir / "token").write_text(self.token)
        (self.dir / "password").write_text("unused\n")
        self.for_clients = {"--client-cert": certs / "n1-client.pem", "--client-key": certs / "n1-client.key",
                            "--client-key-password-file": self.dir / "password",
                            "--client-ca": certs / "client-ca.pem", "--tokens": self.dir / "tokens"}
        self.for_peers = {"--peer-cert": certs / "n1.pem", "--peer-key": certs / "n1.key",
                          "--peer-key-password-file": self.dir / "password", "--peer-ca": certs / "peer-ca.pem"}
        self.output = self.dir / "output"
        self.pipes = 0

    def named_pipe(self, file=None):
        """Returns a pipe to which `file` is written once, as by a secret manager."""
        self.pipes += 1
        pipe = self.dir / f"pipe{self.pipes}"
        os.mkfifo(pipe)
        if file:
            in_background(pipe.write_bytes, file.read_bytes())
        return pipe

    def spawn(self, *command):
        with self.output.open("w") as output:
            process = self.stack.enter_context(subprocess.Popen(
                [str(word) for word in command], env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=output, stderr=output))
        self.stack.callback(process.kill)
        return process


class Pipes(WithSecrets):
    def variants(self, files):
        """Yields the program and the flags, with each file in turn in a named pipe and in a shell's pipe."""
        for piped, file in files.items():
            others = [f"{flag}={path}" for flag, path in files.items() if flag != piped]
            yield [NODE], [*others, f"{piped}={self.named_pipe(file)}"]
            yield ["bash", "-c", f'exec "$@" {piped} <(cat "$0")', file, NODE], others

    def start_node(self, *flags, program=(NODE,)):
        node = Node(self.stack, "n1")
        node.start(f"--cluster=n1={node.peer}", "--bootstrap", "--in-memory", *flags, program=program)
        node.web.tls = ssl.create_default_context(cafile=self.certs / "client-ca.pem")
        node.token = self.token
        return node

    def assert_serves_after_a_reload(self, one):
        wait_for(one.is_ready)
        one.process.send_signal(signal.SIGHUP)
        await_log(one, "were reloaded")
        self.assertEqual(one.web.put("x", 1, one.authorization()).status, 200)
        self.assertEqual(one.metrics()["reload_failed"], 0)

    def test_a_node_serves_with_a_pipe_for_any_file(self):
        (self.dir / "config").write_text('log-level = "info"\n')
        for program, flags in self.variants(self.for_clients | self.for_peers | {"--config": self.dir / "config"}):
            with self.subTest(program=program, flag=flags[-1]):
                node = self.start_node(*flags, program=program)
                self.assert_serves_after_a_reload(node)
                node.kill()

    def test_a_replica_serves_with_a_pipe_for_any_file(self):
        node = self.start_node(*(f"{flag}={path}" for flag, path in self.for_clients.items()))
        wait_for(node.is_ready)
        files = {"--token-file": self.dir / "token", "--ca": self.certs / "client-ca.pem", "--cert": self.certs / "read.pem",
                 "--key": self.certs / "read.key", "--key-password-file": self.dir / "password"}
        for program, flags in self.variants(files):
            with self.subTest(program=program, flag=flags[-1]):
                replica = Node(self.stack, "r1")
                replica.start_replica([node.client], *flags, program=program)
                self.assert_serves_after_a_reload(replica)
                replica.kill()

    def test_flags_can_share_a_pipe_that_is_removed_later_and_other_files_are_still_reloaded(self):
        password = self.named_pipe(self.dir / "password")
        files = self.for_clients | self.for_peers | {"--client-key-password-file": password, "--peer-key-password-file": password}
        node = self.start_node(*(f"{flag}={path}" for flag, path in files.items()))
        password.unlink()
        self.assert_serves_after_a_reload(node)
        await_log(node, "the certificates for other nodes were reloaded")

    def test_tokens_from_stdin_outlast_a_reload(self):
        flags = [f"{flag}={path}" for flag, path in (self.for_clients | {"--tokens": "/dev/stdin"}).items()]
        node = self.start_node(*flags, program=["bash", "-c", 'exec "$@" <"$0"', self.dir / "tokens", NODE])
        self.assert_serves_after_a_reload(node)
        self.assertNotIn("tokens were reloaded", node.log())

    def test_sighup_says_that_a_pipe_needs_a_restart(self):
        for flag in "--tokens", "--client-ca":
            pipe = self.named_pipe(self.for_clients[flag])
            node = self.start_node(*(f"{name}={path}" for name, path in (self.for_clients | {flag: pipe}).items()))
            self.assertNotIn("was not read again", node.log())
            node.process.send_signal(signal.SIGHUP)
            await_log(node, f"{pipe} was not read again, because it is a pipe: restart n1")

    def test_a_file_that_replaces_a_pipe_is_read_but_a_pipe_that_replaces_a_file_is_not(self):
        tokens = self.named_pipe(self.dir / "tokens")
        node = self.start_node(*(f"{flag}={path}" for flag, path in (self.for_clients | {"--tokens": tokens}).items()))
        wait_for(node.is_ready)
        revoked, node.token = node.authorization(), new_token(self.dir / "next", "next", "write")
        (self.dir / "next").replace(tokens)
        node.process.send_signal(signal.SIGHUP)
        await_log(node, "tokens were reloaded")
        self.assertEqual([node.web.put("x", 1, token).status for token in (node.authorization(), revoked)], [200, 401])
        self.named_pipe().replace(tokens)
        await_log(node, "no regular file any more. No token works")
        self.assertEqual([node.web.put("x", 1, token).status for token in (node.authorization(), revoked)], [503, 503])

    def test_all_nodes_of_dev_get_the_contents_of_a_pipe(self):
        self.spawn(NODE, *DEV, "--nodes=3", "--insecure-network", "--tokens", self.named_pipe(self.dir / "tokens"))
        wait_for(lambda: "curl" in self.output.read_text(), "the nodes' addresses")
        urls = re.findall(r"^  n\d +\S+ +(\S+)", self.output.read_text(), re.MULTILINE)
        self.assertEqual([ask(f"{url}/v1/status", headers={"Authorization": f"Bearer {self.token}"})[0] for url in urls], [200] * 3)


class SignalsAtTheStart(WithSecrets):
    def test_a_program_that_waits_for_a_pipe_stops_with_status_0(self):
        serve = "serve", "--id=n1", f"--cluster=n1=127.0.0.1:{self.stack.port()}", "--in-memory", "--peer-listen=127.0.0.1:0", *FREE_PORTS
        replica = "replica", f"--from=127.0.0.1:{self.stack.port()}", *FREE_PORTS
        for words in (*serve, "--tokens"), (*DEV, "--tokens"), (*replica, "--tokens"), (*replica, "--token-file"):
            for stop in signal.SIGTERM, signal.SIGINT:
                with self.subTest(words=words, stop=stop):
                    pipe = self.named_pipe()
                    process = self.spawn(NODE, *words, pipe, "--insecure-network")
                    with pipe.open("w"):  # returns once the program has opened the pipe
                        process.send_signal(signal.SIGHUP)
                        process.send_signal(stop)
                        self.assertEqual(process.wait(TIMEOUT), 0)

    def test_a_reload_during_the_start_does_no_harm(self):
        node, pipe = Node(self.stack, "n1"), self.named_pipe()
        process = self.spawn(NODE, "serve", "--id=n1", f"--cluster=n1={node.peer}", "--bootstrap", "--in-memory",
                             f"--peer-listen={node.peer}", f"--client-listen={node.client}", f"--http-listen={node.http}",
                             "--insecure-network", "--tokens", pipe)
        with pipe.open("w") as end:
            process.send_signal(signal.SIGHUP)
            end.write((self.dir / "tokens").read_text())
        await_members(node)

    @unittest.skipUnless(shutil.which("strace"), "strace is not installed")
    def test_a_node_stops_while_it_loads_its_data_and_starts_again_later(self):
        (node,) = self.cluster(1)
        self.client(node, "write", "k", 1)
        node.kill()
        log, trace = next(self.dir.glob("n1/n1/log-*")), self.dir / "trace"
        # With -D, the node stays this test's child. The first read of the log takes longer than the test may wait.
        hanging = "strace", "-D", "-o", trace, "-P", log, "-e", f"inject=pread64:delay_exit={2 * TIMEOUT}s", NODE
        node.start(f"--cluster=n1={node.peer}", "--data-dir", self.dir / "n1", program=hanging)
        about = pathlib.Path(f"/proc/{node.process.pid}")
        tracer = int(re.findall(r"TracerPid:\s*([1-9]\d*)", (about / "status").read_text())[0])
        try:
            wait_for(lambda: "pread64" in trace.read_text())
            node.process.terminate()
            # strace keeps the main thread, and with it the exit status, until the delay is over.
            wait_for(lambda: len(os.listdir(about / "task")) == 1, "the end of the other threads")
        finally:
            os.kill(tracer, signal.SIGKILL)
        self.assertEqual(node.process.wait(TIMEOUT), 0)
        self.serve(node, [node])
        await_members(node)
        self.assertEqual(self.client(node, "read", "k").stdout, "1\n")


if __name__ == "__main__":
    unittest.main()
