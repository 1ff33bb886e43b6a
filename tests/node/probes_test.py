"""Probes, and the other needs of a program in a container."""
import os
import pathlib
import signal
import socket
import subprocess
import unittest

from loopback import TIMEOUT, Node, wait_for
from rig.programs import CLIENT, NODE
from unattended import HOUR, Case, await_log, await_members, get, until


class MemberProbe(Case):
    def test_volumes_can_be_replaced_as_fast_as_it_allows(self):
        nodes = self.cluster(3)
        self.client(nodes[0], "write", "k", 1)
        for node in nodes:
            self.lose_volume(node)
            self.serve(node, nodes, until(HOUR))
            await_members(node)
            self.assertNotIn("members add", node.log())
        nodes[0].kill()
        await_members(*nodes[1:])
        self.assertEqual(self.client(nodes[1], "read", "k").stdout, "1\n")

    def test_an_emptied_voter_fails_it_as_long_as_it_has_no_vote(self):
        nodes = self.cluster(3, "--readmit=ask")
        self.lose_volume(nodes[2])
        self.serve(nodes[2], nodes, "--readmit=ask")
        wait_for(lambda: get(nodes[2].http, "/readyz")[0] == 200)
        wait_for(lambda: "n3 is not a voter yet" in get(nodes[2].http, "/readyz?member=true")[1])
        await_members(*nodes[:2])

    def test_it_ignores_stale_if_error_at_learners_and_replicas(self):
        voter, learner = self.cluster(2, "--learners=n2", "--stale-if-error-ms=any")
        replica = Node(self.stack, "r")
        replica.start_replica([voter.client], "--stale-if-error-ms=any")
        await_members(replica)
        voter.kill()
        for node in learner, replica:
            wait_for(lambda node=node: get(node.http, "/readyz?member=true")[0] == 503)
            for query, status in ("member=false", 200), ("member", 503), ("member=", 400), ("member=yes", 400):
                self.assertEqual(get(node.http, "/readyz?" + query)[0], status, query)


class Container(Case):
    def secure_node(self, *flags):
        """Its files are laid out as Kubernetes mounts a Secret."""
        files = self.dir / "..2030"
        self.exits(0, NODE, "certs", files, "n1")
        (files / "token").write_text(self.exits(0, NODE, "token", files / "tokens", "app", "admin").stdout)
        (self.dir / "..data").symlink_to(files.name)
        for file in files.iterdir():
            file.chmod(0o644)
            (self.dir / file.name).symlink_to(f"..data/{file.name}")
        (node,) = self.nodes(1)
        self.serve(node, [node], "--bootstrap", "--client-cert", self.dir / "n1-client.pem",
                   "--client-key", self.dir / "n1-client.key", "--tokens", self.dir / "tokens", *flags)
        self.access = ["--ca", self.dir / "client-ca.pem", "--token-file", self.dir / "token"]
        self.client(node, *self.access, "write", "k", 1)
        return node

    def test_a_token_may_be_readable_by_all_only_if_it_is_mounted(self):
        node = self.secure_node()
        files = self.dir / "..2030"
        read = CLIENT, "--connect", node.client, *self.access[:-1], files / "token", "read", "k"
        self.assertIn("chmod o-r", self.exits(2, *read).stderr)
        self.need_namespaces()
        self.exits(0, "unshare", "-rm", "sh", "-c", 'mount -o bind,ro "$0" "$0" && exec "$@"', files, *read)

    def test_the_monitor_port_needs_no_credentials_and_has_no_keys(self):
        of_node, of_sidecar = (f"127.0.0.1:{self.stack.port()}" for _ in range(2))
        node = self.secure_node("--monitor-listen", of_node)
        sidecar = Node(self.stack, "r", http=False)
        sidecar.start_replica([node.client], *self.access, "--monitor-listen", of_sidecar)
        await_log(sidecar, "serves probes")
        for address in of_node, of_sidecar:
            wait_for(lambda address=address: get(address, "/readyz?member=true")[0] == 200)
            self.assertIn("tidemark_keys 1", get(address, "/metrics", Host="pod.example")[1])
            self.exits(0, NODE, "probe", "/livez", "--timeout-ms=60000", TIDEMARK_MONITOR_LISTEN=address)
            for path in "/v1/keys/k", "/v1/keys", "/v1/backup", "/v1/replicas", "/live.json", "/":
                self.assertEqual(get(address, path)[0], 404)
        self.assertRegex(get(of_node, "/metrics")[1], r'certificate_lifetime_seconds\{port="clients"\} 31\d{6}\b')

    def test_the_probe_command_speaks_tls(self):
        node = self.secure_node()
        probe = NODE, "probe", "--timeout-ms=60000"
        self.assertIn('"ready"', self.exits(0, *probe, TIDEMARK_HTTP_LISTEN=node.http).stdout)
        self.exits(0, *probe, f"https://{node.http}/readyz?member=true", "--ca", self.dir / "client-ca.pem")
        self.exits(1, *probe, f"https://{node.http}/readyz", "--ca", self.dir / "peer-ca.pem")
        self.exits(1, *probe, f"http://{node.http}/readyz")

    def test_the_probe_command_fails_at_an_unready_hung_or_dead_node(self):
        (node,) = self.nodes(1)
        self.serve(node, [node])
        self.assertIn("status 503", self.exits(1, NODE, "probe", f"http://{node.http}/", "--timeout-ms=60000").stderr)
        self.exits(2, NODE, "probe", f"ftp://{node.http}")
        self.exits(2, NODE, "probe", f"{node.http}/a b")
        node.process.send_signal(signal.SIGSTOP)
        os.waitpid(node.process.pid, os.WUNTRACED)
        self.assertIn("no answer within 50 ms", self.exits(1, NODE, "probe", node.http, "--timeout-ms=50").stderr)
        node.kill()
        self.assertIn("refused", self.exits(1, NODE, "probe", node.http).stderr)

    def test_process_1_ends_on_sigterm(self):
        self.need_namespaces()
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(TIMEOUT)
        outer = self.enterContext(subprocess.Popen(["unshare", "-rp", "--kill-child", NODE, "probe",
                                                    f"127.0.0.1:{silent.getsockname()[1]}", "--timeout-ms=60000"]))
        with silent.accept()[0]:
            os.kill(int(pathlib.Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text()), signal.SIGTERM)
            self.assertEqual(outer.wait(TIMEOUT), 128 + signal.SIGTERM)


if __name__ == "__main__":
    unittest.main()
