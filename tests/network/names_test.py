#!/usr/bin/env python3
"""Nodes and clients with names and addresses as people have them.

Runs in namespaces of its own, which have only loopback, a file of hosts, and a name server that never answers. Skipped
where the system does not allow that.
"""
import json
import os
import signal
import socket
import struct
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from rig import namespaces

NODE, CLIENT, EXAMPLE, CERTS = map(os.path.abspath, ["node/node", "client_cli/client_cli", "client/example", "tools/certs"])
HOSTS = {f"n{i}": f"127.0.2.{i}" for i in (1, 2, 3)}
CLUSTER = ",".join(f"{name}={host}" for name, host in HOSTS.items())
PUBLIC = "10.9.0.1"  # an address of this namespace that is no loopback address
LONG = "60000"  # milliseconds, far less than a look-up waits for the name server


def until(condition):
    deadline = time.monotonic() + 60
    while not (result := condition()):
        assert time.monotonic() < deadline, "it has not happened"
        time.sleep(0.02)
    return result


def set_names(**addresses):
    lines = [f"{address} {name}\n" for name, some in addresses.items() for address in some]
    Path("/etc/hosts").write_text("127.0.0.1 localhost\n::1 localhost\n" + "".join(lines))


def ask(host, **body):
    with socket.create_connection((host, 7411), timeout=60) as connection:
        connection.sendall(json.dumps({"body": {"msg_id": 1, **body}}).encode() + b"\n")
        return json.loads(connection.makefile().readline())["body"]


class NamesTest(unittest.TestCase):
    def setUp(self):
        self.directory = Path(tempfile.mkdtemp())
        self.nodes = {}
        set_names()

    def spawn(self, *words, **options):
        process = subprocess.Popen(words, text=True, **options)
        self.addCleanup(lambda: (process.kill(), process.communicate()))
        return process

    def start(self, name, *flags, awaited="listens for clients", **options):
        host = HOSTS.get(name)
        options = {"cluster": f"{name}={host}", "client_listen": host, "peer_listen": host, **options}
        words = [f"--{flag.replace('_', '-')}={value}" for flag, value in options.items()]
        with (self.directory / name).open("w") as log:
            self.nodes[name] = self.spawn(NODE, "serve", "--id", name, "--in-memory", *words, *flags, stderr=log)
        self.await_log(name, awaited)

    def log(self, name):
        return (self.directory / name).read_text()

    def await_log(self, name, text):
        until(lambda: text in self.log(name) or self.nodes[name].poll() is not None)
        self.assertIn(text, self.log(name))

    def bootstrap(self, *flags, cluster=CLUSTER):
        for name in HOSTS:
            self.start(name, "--bootstrap", *flags, cluster=cluster)

    def client(self, connect, *words):
        done = subprocess.run([CLIENT, "--connect", connect, *words], text=True, capture_output=True, timeout=100, check=False)
        return done.returncode, done.stdout + done.stderr

    def await_write(self, connect, *flags):
        until(lambda: self.client(connect, *flags, "write", "x", "1")[0] == 0)

    def test_one_name_stands_for_all_nodes_with_tls(self):
        certs = self.directory / "certs"
        subprocess.run([CERTS, certs, "n1=kv"], check=True, stdout=subprocess.DEVNULL)
        set_names(kv=HOSTS.values())
        self.bootstrap(f"--client-cert={certs}/n1-client.pem", f"--client-key={certs}/n1-client.key")
        tls = f"--ca={certs}/client-ca.pem"
        self.await_write("kv", tls)
        rows = self.client("kv", tls, "--json", "status")[1].splitlines()
        self.assertEqual(sorted(json.loads(row)["node_id"] for row in rows), list(HOSTS))
        first = "n" + socket.getaddrinfo("kv", 1)[0][4][0][-1]
        self.nodes[first].send_signal(signal.SIGSTOP)
        self.await_write("kv", tls)

    def test_the_library_leaves_an_address_that_hangs(self):
        set_names(kv=HOSTS.values())
        self.bootstrap()
        self.await_write("kv")
        self.nodes["n" + socket.getaddrinfo("kv", 1)[0][4][0][-1]].send_signal(signal.SIGSTOP)
        until(lambda: "hello" in subprocess.run([EXAMPLE, "kv", "kv"], text=True, capture_output=True, check=False).stdout)

    def test_a_session_follows_its_name_to_another_address(self):
        set_names(kv=[HOSTS["n1"]])
        self.bootstrap()
        self.await_write("kv")
        session = self.spawn(CLIENT, "--connect", "kv", "--json", "--stop-on-error=false", stdin=subprocess.PIPE, stdout=subprocess.PIPE)

        def is_answered():
            print("members", file=session.stdin, flush=True)
            return json.loads(session.stdout.readline())["type"] == "members_ok"

        until(is_answered)
        self.nodes["n1"].send_signal(signal.SIGSTOP)
        os.waitpid(self.nodes["n1"].pid, os.WUNTRACED)
        set_names(kv=[HOSTS["n2"]])
        until(is_answered)

    def test_one_name_may_stand_for_all_nodes_in_the_cluster_flag(self):
        set_names(kv=HOSTS.values())
        self.bootstrap(cluster="n1=kv,n2=kv,n3=kv")
        self.await_write("kv")

    def test_a_silent_name_holds_up_neither_other_names_nor_the_end(self):
        set_names(db1=[HOSTS["n1"]], db2=[HOSTS["n2"]])
        for name in "n1", "n2":
            self.start(name, "--io-threads=1", cluster="n0=silent,n1=db1,n2=db2")
        self.await_log("n1", "connected to n2")
        self.assertIn("members_ok", self.client("silent,db1", "--timeout-ms", LONG, "--json", "members")[1])
        self.start("n3", cluster="n3=0.0.0.0", peer_listen="silent", awaited="cannot reach n3")
        for node in self.nodes.values():
            node.terminate()
            self.assertEqual(node.wait(60), 0)

    def test_a_node_listens_at_all_addresses_of_its_name_that_need_no_tls(self):
        set_names(db1=["127.0.2.1", "127.0.2.2", "192.0.2.1"])
        self.start("n1", client_listen="db1", peer_listen="db1")
        for host in "127.0.2.1", "127.0.2.2":
            self.assertEqual(ask(host, type="status")["node_id"], "n1")
            socket.create_connection((host, 7412)).close()
        set_names(db2=["127.0.0.1", PUBLIC])
        self.start("n3", client_listen="db2", awaited="--client-cert")
        self.assertRaises(ConnectionRefusedError, socket.create_connection, (PUBLIC, 7411))

    def test_localhost_is_one_node(self):
        self.start("n1", "--bootstrap", client_listen="127.0.0.1")
        status, rows = self.client("localhost", "--json", "status")
        self.assertEqual((status, len(rows.splitlines())), (0, 1), rows)

    def test_a_wildcard_is_never_stored(self):
        for name, host in HOSTS.items():
            self.start(name, "--bootstrap", "--advertise-client=[::]", cluster=CLUSTER.replace(host, "0.0.0.0"))
            self.assertIn(f"cannot reach {name} at 0.0.0.0:7412 (--cluster) or [::]", self.log(name))
        self.await_write(HOSTS["n1"])
        members = ask(HOSTS["n1"], type="members")["members"]
        self.assertEqual([(one["peer"], one["client"]) for one in members],
                         [(f"{host}:7412", f"{host}:7411") for host in HOSTS.values()])
        for wrong, why in ({"peer": "0.0.0.0:1"}, "own addresses"), ({"client": "http://db4"}, "without http://"):
            self.assertIn(why, ask(HOSTS["n1"], type="add_member", node="n4", **wrong)["text"])

    def test_a_node_that_knows_no_address_of_its_own_is_found(self):
        ports = {"n1": 1001, "n2": 1002}
        for name, port in ports.items():
            cluster = ",".join(f"{one}={'0.0.0.0' if one == name else HOSTS[one]}:{at}" for one, at in ports.items())
            self.start(name, "--bootstrap", "--insecure-network", cluster=cluster, peer_listen=f"0.0.0.0:{port}")
        self.await_write(HOSTS["n1"])
        self.start("n3", cluster=f"n3={HOSTS['n3']},n1={HOSTS['n1']}:1001")
        self.assertEqual(self.client(HOSTS["n1"], "--timeout-ms", LONG, "members", "add", "n3", HOSTS["n3"], "--wait")[0], 0)
        self.await_log("n3", "connected to n2 at 127.0.2.2:1002")
        self.assertNotIn("0.0.0.0", self.client(HOSTS["n1"], "members")[1])

    def test_a_node_says_that_other_machines_cannot_reach_it(self):
        set_names(db1=["127.0.1.1"], db3=[PUBLIC])
        self.start("n1", peer_listen="db1", awaited="--peer-listen db1:7412 means 127.0.1.1:7412 here")
        self.start("n2", cluster="n2=127.0.2.2,n3=db3", awaited="only on the loopback address")
        self.start("n3", "--bootstrap", client_listen="localhost", peer_listen="localhost")
        self.assertNotIn("loopback", self.log("n3"))
        self.assertNotIn("can reach", self.log("n3"))

    def test_a_node_says_that_it_lets_everybody_in(self):
        self.start("n1", "--insecure-network", client_listen=PUBLIC)
        self.assertIn("asks nobody for an access token", self.log("n1"))
        tokens = self.directory / "tokens"
        tokens.touch(0o600)
        tokens.write_text(f"shop write {'0' * 64}\n")
        self.start("n2", "--insecure-network", client_listen=f"{PUBLIC}:1", peer_listen=PUBLIC, tokens=tokens)
        self.assertNotIn("asks nobody", self.log("n2"))
        self.assertIn("asks no node for a certificate", self.log("n2"))

    def test_probes_leave_room_in_the_log_for_refusals(self):
        certs = self.directory / "certs"
        subprocess.run([CERTS, certs, "n2"], check=True, stdout=subprocess.DEVNULL)
        self.start("n1", "--io-threads=1")
        self.start("n2", "--io-threads=1", client_cert=certs / "n2-client.pem", client_key=certs / "n2-client.key",
                   peer_cert=certs / "n2.pem", peer_key=certs / "n2.key", peer_ca=certs / "peer-ca.pem")
        for name in self.nodes:
            for port in 7411, 7412:
                # The beginning of a handshake is no line, which n1 would have to refuse.
                for beginning in [b""] * 30 + [b"\x16\x03"] * (30 if name == "n2" else 0):
                    for resets in 0, 1:
                        with socket.create_connection((HOSTS[name], port)) as probe:
                            probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
                            probe.sendall(beginning)
                with socket.create_connection((HOSTS[name], port)) as stranger:
                    stranger.sendall(b"GET / HTTP/1.1\r\n\r\n")
                    self.await_log(name, f":{stranger.getsockname()[1]}: ")
            self.assertNotIn("reset", self.log(name))


def main():
    namespaces.enter("--mount", *namespaces.PROCESSES, programs=["ip"])
    subprocess.run(["ip", "address", "add", f"{PUBLIC}/32", "dev", "lo"], check=True)
    with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as tempfile.tempdir:
        resolver = "nameserver 127.0.0.1\n" * 3 + "options timeout:30 attempts:5\n"
        for name, text in {"hosts": "", "host.conf": "multi on\n", "resolv.conf": resolver,
                           "nsswitch.conf": "hosts: files dns\n"}.items():
            Path(tempfile.tempdir, name).write_text(text)
            if subprocess.run(["mount", "--bind", Path(tempfile.tempdir, name), f"/etc/{name}"], check=False).returncode:
                return print(f"SKIPPED: /etc/{name} cannot be replaced in a namespace")
        with socket.socket(type=socket.SOCK_DGRAM) as silent:
            silent.bind(("127.0.0.1", 53))
            return unittest.main(verbosity=2)


if __name__ == "__main__":
    main()
