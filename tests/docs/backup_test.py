#!/usr/bin/env python3
"""Runs the commands of docs/backup.md on loopback without TLS, and gives them bad input. tests/hosts types them as printed."""
import gzip
import json
import os
import pty
import re
import signal
import subprocess
import unittest
import urllib.error
import urllib.request

import loopback
from loopback import TIMEOUT, wait_for
from rig.pages import examples
from rig.web import Server

CLIENT = os.path.abspath(os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli"))
NODE = os.path.abspath(loopback.NODE)
TAKE, PIPED, OVER_HTTP, CHECK, BRING_BACK, RESTORE, SERVICE = examples("docs/backup.md", "sh")
# A busy machine is not to change the leader, or to fail a request.
CALM = ["--election-timeout-ms", "1000", "2000", "--request-timeout-ms", "60000"]


class Node(loopback.Node):
    def start_in_shell(self, command, **options):
        self.run(["bash", "-c", f'exec {command} "$@"', "-", *CALM], **options)
        self.says("serves HTTP")

    def says(self, text):
        def said():
            assert self.process.poll() is None, self.log()
            return text in self.log()
        wait_for(said)

    def get(self, path, **headers):
        """Returns the status, the headers and the body."""
        response = Server(self.http_port).get(path, {k.replace("_", "-"): v for k, v in headers.items()})
        return response.status, response.headers, response.body


class Manual(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(loopback.Stack())
        self.dir = self.stack.dir
        (self.dir / "bin").mkdir()
        for name, program in ("tidemark", CLIENT), ("tidemark-node", NODE):
            (self.dir / "bin" / name).symlink_to(program)
        self.options = {"cwd": self.dir, "env": {**os.environ, "PATH": f"{self.dir}/bin:{os.environ['PATH']}", "no_proxy": "*"}}
        self.file = self.dir / "tidemark.backup"

    def sh(self, script, status=0):
        """Returns stdout, and after a failure stderr too."""
        done = subprocess.run(["bash", "-ec", script], capture_output=True, text=True, timeout=TIMEOUT, check=False, **self.options)
        self.assertEqual(done.returncode, status, f"{script}\n{done.stdout}{done.stderr}")
        return (done.stdout + (done.stderr if status else "")).strip()

    def nodes(self, *names):
        return [Node(self.stack, name) for name in names]

    def serve(self, *names, data="old", flags=""):
        nodes = self.nodes(*names)
        cluster = loopback.members(nodes)
        for node in nodes:
            node.start_in_shell(f"tidemark-node serve --id {node.name} --data-dir {data.format(node.name)} --cluster {cluster} --bootstrap {flags}", **self.options)
        return nodes

    def fill(self, node, megabytes):
        for key in range(2 * megabytes):
            self.assertEqual(node.ask(type="write", key=key, value=os.urandom(500_000).hex())["type"], "write_ok")

    def test_a_deleted_prefix_comes_back(self):
        (node,) = self.serve("n1")
        self.sh(f"tidemark --connect {node.client} -c 'write shop/a 1; write shop/b 2 --ttl 1h; backup {self.file}; delete-prefix shop/'")
        self.sh(f"export TIDEMARK_CONNECT={node.client}\n{BRING_BACK}")
        self.assertEqual(self.sh(f"tidemark --connect {node.client} export"), '{"key": "shop/a", "value": 1}')

    def test_back_up_check_restore(self):
        old = self.serve("n1", "n2", "n3")
        self.fill(old[0], 1)
        self.sh(f"tidemark --connect {old[0].client} -c 'write lease 1 --ttl 1h; limit 123456789'")
        kept = self.sh(f"tidemark --connect {old[0].client} --session-file session write x kept")
        self.assertIn("is intact", self.sh(f"export TIDEMARK_CONNECT={old[2].client}\n{TAKE}"))
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        self.assertIn("is intact", self.sh(f"export TIDEMARK_CONNECT={old[2].client}\n{PIPED}"))
        without_access = re.sub(r'--cacert .*"', "", OVER_HTTP)
        self.sh(without_access.replace("https://10.0.0.1:7410", f"http://{old[1].http}"))
        self.assertEqual([file.stat().st_mode & 0o777 for file in self.dir.glob("tidemark-2*Z.backup*")], [0o600, 0o600])
        self.assertEqual(list(self.dir.glob("*.part")), [])
        items = old[0].ask(type="scan", meta=True)["items"]
        etag = old[0].get("/v1/keys/x")[1]["ETag"]
        lost = self.sh(f"tidemark --connect {old[0].client} write x lost")
        self.assertIn("will be honoured", self.sh(f"TOKEN={kept}\n{CHECK}"))
        self.assertIn("will be refused", self.sh(f"TOKEN={lost}\n{CHECK}", status=1))
        told = json.loads(self.sh(f"tidemark --json --session {lost} backup check tidemark.backup", status=1))
        self.assertEqual((told["keys"], told["honoured"], told["reason"]), (4, False, "token_lost_history"))
        for node in old:
            node.kill()

        a, b = self.nodes("a", "b")
        for node in a, b:
            (self.dir / f"{node.name}.toml").write_text(f'id = "{node.name}"\ndata-dir = "new"\ncluster = "{loopback.members([a, b])}"\n')
            commands = RESTORE.replace("/var/lib/tidemark", "new").replace("--id n1", f"--id {node.name}")
            restore, serve = commands.replace("/etc/tidemark/tidemark", node.name).splitlines()
            self.sh(restore.removesuffix("&&"))
            self.assertIn("a restored backup", self.sh(f"tidemark-node check new/{node.name}"))
            node.start_in_shell(serve, **self.options)
        self.assertEqual(self.sh(f"tidemark --connect {b.client} --session {kept} get x"), '"kept"')
        self.assertIn("token_lost_history", self.sh(f"tidemark --connect {b.client} --json --session {lost} get x", status=1))
        self.assertEqual(b.ask(type="ryw_read", key="x", session=kept)["reason"], "token_other_cluster")
        self.assertEqual(b.get("/v1/keys/x", Tidemark_Session=kept)[2].strip(), b'"kept"')
        self.assertEqual(json.loads(b.get("/v1/keys/x", Tidemark_Session=lost)[2])["reason"], "token_lost_history")
        restored = b.ask(type="scan", meta=True)["items"]
        lifetimes = [[item.pop("ttl_ms") for item in one if "ttl_ms" in item] for one in (items, restored)]
        self.assertEqual(restored, items)
        self.assertEqual(b.get("/v1/keys/x")[1]["ETag"], etag)
        self.assertEqual(b.ask(type="status")["max_data_bytes"], 123456789)
        self.assertEqual([member["node"] for member in b.ask(type="members")["members"]], ["a", "b"])
        self.assertAlmostEqual(lifetimes[0][0], lifetimes[1][0], delta=TIMEOUT * 1000)

        # The session goes on with one token, of the new cluster.
        self.sh(f"tidemark --connect {a.client} --session-file session write x new")
        token = (self.dir / "session").read_text().strip()
        self.assertEqual(token.split(":")[0], a.ask(type="status")["cluster"])
        self.assertEqual(self.sh(f"tidemark --connect {b.client} --session-file session get x"), '"new"')
        for node in a, b:
            node.kill()
        self.assertNotIn("warning", self.sh("tidemark-node check new 2>&1"))

    def test_nodes_with_different_backups_do_not_bootstrap(self):
        (old,) = self.serve("n1")
        self.sh(f"tidemark --connect {old.client} backup tidemark.backup; tidemark-node restore tidemark.backup --data-dir new-b --id b")
        for node in self.serve("a", "b", data="new-{}"):
            node.says("a has no backup")
            self.assertIsNone(node.ask(type="status")["cluster"])
        health = f"tidemark --connect {node.client} --timeout-ms 1000 health || true"
        wait_for(lambda: "the same backup" in self.sh(health), "the advice of health")

    def test_a_backup_for_another_id_prevents_an_empty_cluster(self):
        (old,) = self.serve("n1")
        self.sh(f"tidemark --connect {old.client} backup tidemark.backup; tidemark-node restore tidemark.backup --data-dir new --id a")
        (node,) = self.serve("s", data="new")
        self.assertIn("does not bootstrap a cluster, because new/a has a backup", node.log())
        self.assertIsNone(node.ask(type="status")["cluster"])

    def restored(self):
        """Returns the node of a restored cluster, a token that the backup covers, and one that it does not."""
        (old,) = self.serve("n1")
        kept = self.sh(f"tidemark --connect {old.client} write x kept")
        self.sh(f"tidemark --connect {old.client} backup tidemark.backup; tidemark-node restore tidemark.backup --data-dir new --id a")
        for _ in range(10):
            lost = self.sh(f"tidemark --connect {old.client} write x lost")
        return *self.serve("a", data="new"), kept, lost

    def test_tokens_from_before_and_after_a_restore_add_up(self):
        node, kept, lost = self.restored()
        client = f"tidemark --connect {node.client} --session-file session"
        new = self.sh(f"{client} write x new")
        self.assertIn(new, self.sh(f"{client} --session {kept} session"))
        self.assertEqual(self.sh(f"{client} get x; cat session"), f'"new"\n{new}')
        self.assertIn(new, self.sh(f"echo session {kept} | {client}"))
        self.assertIn("token_lost_history", self.sh(f"echo {lost} >session; {client} --json --session {new} get x", status=1))

    def test_a_watcher_from_before_a_restore_is_told_to_scan(self):
        node, kept, lost = self.restored()
        watch = f"tidemark --connect {node.client} --json watch x --since"
        for since, reason in (kept, "compacted"), (lost, "token_lost_history"):
            said = self.sh(f"{watch} {since}", status=1)
            self.assertIn(f'"{reason}"', said)
            self.assertIn("without --since", said)
            self.assertNotIn("session reset", said)
        self.assertIn("session reset", self.sh(f"tidemark --connect {node.client} --session {lost} watch --since {kept}", status=1))

    def test_a_cluster_that_refuses_the_session_replaces_no_backup(self):
        (ours,), (other,) = self.serve("n1"), self.serve("s", data="other")
        client = "tidemark --session-file session --connect"
        token = self.sh(f"{client} {ours.client} write x 1")
        self.assertIn(f"cluster {token.split(':')[0]}", self.sh(f"{client} {ours.client} backup tidemark.backup 2>&1"))
        good = self.file.read_bytes()
        self.assertIn("no backup was made", self.sh(f"{client} {other.client} backup tidemark.backup", status=1))
        self.assertEqual(self.file.read_bytes(), good)

    def test_a_check_judges_the_session_of_a_file(self):
        _, kept, lost = self.restored()
        check = "tidemark --session-file session backup check tidemark.backup"
        self.assertIn("will be honoured", self.sh(f"echo {kept} >session; {check}"))
        self.assertIn("will be refused", self.sh(f"echo {lost} >session; {check} --session {kept}", status=1))

    def test_nodes_that_have_only_waited_are_restored_from_stdin(self):
        (old,) = self.serve("n1")
        kept = self.sh(f"tidemark --connect {old.client} write x kept")
        restore = f"tidemark --connect {old.client} backup - | tidemark-node restore - --data-dir new --id"
        waiting, other = self.nodes("a", "other")
        waiting.start_in_shell(f"tidemark-node serve --id a --data-dir new --cluster a={waiting.peer},other={other.peer}", **self.options)
        self.assertIn("in use", self.sh(f"{restore} a 2>&1 || true"))
        waiting.kill()
        self.sh(f"{restore} a; {restore} a; {restore} b")
        a, _ = self.serve("a", "b", data="new")
        self.assertEqual(self.sh(f"tidemark --connect {a.client} --timeout-ms 60000 --session {kept} get x"), '"kept"')

    def test_nodes_with_two_backups_of_one_cluster_do_not_bootstrap(self):
        (old,) = self.serve("n1")
        for name in "ab":
            self.sh(f"tidemark --connect {old.client} write x {name}; tidemark --connect {old.client} backup tidemark.backup")
            self.sh(f"tidemark-node restore tidemark.backup --data-dir new-{name} --id {name}")
        for node in self.serve("a", "b", data="new-{}"):
            node.says("the same backup")
            self.assertIsNone(node.ask(type="status")["cluster"])

    def test_each_block_stops_at_its_first_failure(self):
        stand_ins = ["tidemark", "tidemark-node", "sudo", "curl", "gzip", "mv", "cat"]
        for block in TAKE, PIPED, OVER_HTTP, RESTORE, SERVICE:
            block = block.replace("\\\n", "")
            # A step is a line. Each fails once, in a shell without -e.
            steps = [line for line in block.splitlines() if set(re.findall(r"[\w-]+", line)) & set(stand_ins)]
            self.assertGreater(len(steps), 1)
            for failing in range(len(steps)):
                (self.dir / "calls").write_text("")
                script = "".join(f'{name}() {{ echo "${{BASH_LINENO[0]}}" >>calls; [ "${{BASH_LINENO[0]}}" != "$FAILS" ]; }}; ' for name in stand_ins)
                line = block.splitlines().index(steps[failing]) + 2
                subprocess.run(["bash", "-c", f"FAILS={line}; {script}\n{block}"], check=False, **self.options)
                self.assertEqual(max(map(int, (self.dir / "calls").read_text().split())), line, block)

    def test_a_backup_keeps_the_permissions_and_the_link(self):
        (node,) = self.serve("n1")
        self.sh(f"ln -s tidemark.backup link; tidemark --connect {node.client} backup link")
        self.file.chmod(0o640)
        self.sh(f"tidemark --connect {node.client} write x 1; tidemark --connect {node.client} backup link")
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o640)
        self.assertIn("with 1 key", self.sh("tidemark backup check tidemark.backup"))

    def test_http_names_the_token_that_the_backup_covers(self):
        (node,) = self.serve("n1")
        self.sh(f"tidemark --connect {node.client} write x 1")
        _, headers, body = node.get("/v1/backup")
        self.file.write_bytes(body)
        self.assertEqual(json.loads(self.sh("tidemark --json backup check tidemark.backup"))["covers"], headers["Tidemark-Session"])

    def test_a_terminal_gets_no_backup_and_gives_none(self):
        (node,) = self.serve("n1")
        ours, terminal = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, terminal)
        self.sh(f"tidemark --connect {node.client} backup - >{os.ttyname(terminal)}", status=1)
        self.assertIn("is a terminal", self.sh(f"tidemark backup check - <{os.ttyname(terminal)}", status=1))

    def test_another_kind_of_file_is_not_called_damaged(self):
        (node,) = self.serve("n1")
        self.sh(f"tidemark --connect {node.client} -c 'write x 1; export keys; backup tidemark.backup'")
        whole = self.file.read_bytes()
        for other, cause in [(gzip.compress(whole), "compressed with gzip"), ((self.dir / "keys").read_bytes(), "an export"),
                             (b"<html>502 Bad Gateway", "502 Bad Gateway"), (whole.decode("latin-1").encode("utf-16"), "UTF-16")]:
            self.file.write_bytes(other)
            for command, status in ("tidemark backup check", 1), ("tidemark-node restore --data-dir new --id a", 3):
                for file, name in ("tidemark.backup", "tidemark.backup"), ("- <tidemark.backup", "stdin"):
                    self.assertRegex(self.sh(f"{command} {file}", status), f" {name} is (?!damaged).*{cause}")

    def test_a_backup_that_cannot_be_opened(self):
        self.sh("mkdir folder; mkfifo pipe; touch secret; chmod 0 secret")
        as_user = "setpriv --bounding-set=-dac_override,-dac_read_search" if os.getuid() == 0 else ""
        for file, advice in ("folder", "name the file"), ("pipe", "save the backup"), ("secret", "give it a copy"):
            self.assertIn(advice, self.sh(f"{as_user} tidemark-node restore {file} --data-dir new --id a", status=3))
            self.assertIn(advice, self.sh(f"{as_user} tidemark backup check {file}", status=1))

    def test_a_node_that_dies_makes_no_backup(self):
        (node,) = self.serve("n1")
        self.fill(node, 1)
        os.mkfifo(self.dir / "pipe")  # holds the client up within the first piece
        with subprocess.Popen([CLIENT, "--connect", node.client, "backup", "pipe"], text=True,
                              stderr=subprocess.PIPE, **self.options) as client, (self.dir / "pipe").open("rb") as pipe:
            self.assertTrue(pipe.read(1))
            node.kill()
            pipe.read()
            self.assertIn("no backup was made", client.stderr.read())
        self.assertNotEqual(client.returncode, 0)

    def test_bad_files_and_directories(self):
        (old,) = self.serve("n1")
        self.sh(f"tidemark --connect {old.client} backup tidemark.backup")
        whole = self.file.read_bytes()
        self.assertIn("not empty", self.sh("tidemark-node restore tidemark.backup --data-dir old --id n1", status=3))
        self.assertIn("cannot write", self.sh(f"tidemark --connect {old.client} backup missing/file", status=1))
        self.sh("tidemark backup check tidemark.backup --session nonsense", status=2)
        self.sh("tidemark backup check", status=2)
        self.assertIn("missing", self.sh("tidemark backup check missing", status=1))
        for bad in b"", whole[:-1], whole + b"x", whole[:-60] + bytes([whole[-60] ^ 1]) + whole[-59:]:
            self.file.write_bytes(bad)
            self.assertIn("tidemark.backup is damaged", self.sh("tidemark backup check tidemark.backup", status=1))
            self.sh("tidemark-node restore tidemark.backup --data-dir new --id a", status=3)
            self.assertEqual({file.name: file.stat().st_size for file in (self.dir / "new/a").iterdir()}, {"lock": 0, "restored.new": 0})

    def test_an_interrupted_backup_leaves_no_file(self):
        (node,) = self.serve("n1")
        node.process.send_signal(signal.SIGSTOP)
        (self.dir / "out").mkdir()
        with subprocess.Popen([CLIENT, "--connect", node.client, "backup", "out/file"], stderr=subprocess.DEVNULL, **self.options) as client:
            wait_for(lambda: os.listdir(self.dir / "out"))
            self.assertNotIn("file", os.listdir(self.dir / "out"))
            client.terminate()
        self.assertEqual(os.listdir(self.dir / "out"), [])

    def test_a_receiver_that_does_not_read_holds_up_nobody(self):
        (node,) = self.serve("n1")
        self.fill(node, 8)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{node.http}/v1/backup") as slow:
            for _ in range(3):
                self.sh(f"tidemark --connect {node.client} write x 1; tidemark --connect {node.client} backup other")
            self.file.write_bytes(slow.read())
        self.assertIn("with 16 keys", self.sh("tidemark backup check tidemark.backup"))

    def test_only_an_admin_gets_a_backup(self):
        token = self.sh("tidemark-node token tokens app write")
        (node,) = self.serve("n1", flags="--tokens tokens --insecure-network")
        self.assertEqual(node.get("/v1/backup", Authorization=f"Bearer {token}")[0], 403)
        self.sh(f"umask 077; echo {token} >token")
        self.assertIn("admin", self.sh(f"tidemark --connect {node.client} --token-file token --insecure-network backup tidemark.backup", status=1))
        self.assertFalse(self.file.exists())


if __name__ == "__main__":
    unittest.main()
