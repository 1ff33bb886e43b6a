"""What every client does about secrets: it follows a rotated access token, and leaves no deleted value in backups."""

import os
import pathlib
import re
import subprocess
import sys
import unittest

import nodes
import tidemark
from languages import has_node
from loopback import TIMEOUT, Stack, local_name, start_cluster, wait_for

ROOT = pathlib.Path(__file__).absolute().parents[2]
CLIENT = os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli")


def python(code):
    return [sys.executable, "-uc", f"import os, sys, tidemark\ndb = tidemark.Client(timeout=60)\n{code}"]


def javascript(*programs):
    """Returns a command for each program, or no commands without Node.js."""
    client = f"const db = new (require('{ROOT}/clients/js').Client)(undefined, {{timeoutMs: 6e4}});"
    return [["node", "-e", client + code] for code in programs] if has_node() else []


class Secrets(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(Stack())

    def test_deleted_values_are_in_no_later_backup(self):
        node, = start_cluster(self.stack, 1, "--data-dir", self.stack.dir / "data")
        db, backup = self.enterContext(tidemark.Client(node.http, timeout=TIMEOUT)), self.stack.dir / "backup"
        env = os.environ | {"TIDEMARK_URL": node.http, "TIDEMARK_CONNECT": node.client}

        def size_after(command):
            for words in command, [CLIENT, "backup", backup]:
                subprocess.run(words, env=env, check=True, capture_output=True, timeout=TIMEOUT)
            return backup.stat().st_size

        for command in [[CLIENT, "delete-prefix", "a/"], [CLIENT, "take", "a/1"], [CLIENT, "txn", "delete", "a/1"],
                        python("db.delete_prefix('a/'); os._exit(0)"), python("db.take('a/2'); db.take('a/1')"),
                        python("db.take('a/1'); db.close(); os._exit(0)"),
                        *javascript("db.deletePrefix('a/').then(() => process.exit())", "db.take('a/1')")]:
            with self.subTest(command):
                db.txn([("w", "a/1", os.urandom(20_000).hex()), ("w", "a/2", 2)])
                self.assertGreater(size_after(["true"]) - size_after(command), 15_000)

    def test_running_clients_follow_the_rotation_in_the_manual(self):
        folder, certs = self.stack.dir, self.stack.dir / "certs"
        (folder / "tidemark-node").symlink_to(nodes.NODE)

        def shell(line):
            subprocess.run(["sh", "-ec", f"PATH=.:$PATH; {line}"], cwd=folder, check=True, capture_output=True)

        shell("umask 077; tidemark-node certs certs n1; tidemark-node token tokens shop write:shop/ >shop.token")
        node, = start_cluster(self.stack, 1, "--in-memory", "--tokens", folder / "tokens",
                              "--client-cert", certs / "n1-client.pem", "--client-key", certs / "n1-client.key")
        url, ca = f"{local_name()}:{node.http_port}", certs / "client-ca.pem"
        env = os.environ | {"TIDEMARK_URL": url, "TIDEMARK_CONNECT": f"{local_name()}:{node.client_port}",
                            "TIDEMARK_CA": str(ca), "TIDEMARK_TOKEN_FILE": str(folder / "shop.token")}

        def start(words):
            process = self.enterContext(subprocess.Popen(
                words, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1))
            self.addCleanup(process.kill)
            return process

        def is_accepted(token):
            try:
                return bool(tidemark.Client(url, ca=ca, access_token=token, timeout=TIMEOUT).status())
            except tidemark.NoEffect:
                return False

        def assert_all_read(value):
            db.put("shop/x", value)
            for reader in readers:
                reader.stdin.write("read shop/x\n")
                self.assertIn(value, reader.stdout.readline(), reader.args)

        db = self.enterContext(tidemark.Client(url, ca=ca, token_file=folder / "shop.token", timeout=TIMEOUT))
        holder = start([CLIENT, "lock", "shop/lock", "--ttl", "1h", "--", "sh", "-c", "echo; cat"])
        holder.stdout.readline()
        waiter = start([CLIENT, "lock", "shop/lock", "--ttl", "1h", "--", "true"])
        readers = [start([CLIENT, "--json"]), start(python("for _ in sys.stdin: print(db.get('shop/x'))")),
                   *map(start, javascript("process.stdin.on('data', () => db.get('shop/x').then(console.log))")),
                   start([CLIENT, "--json", "watch", "shop/x", "--since", db.changes("shop/").since])]
        assert_all_read("before")
        recipe = (ROOT / "docs/security.md").read_text().split("# Rotating an access token")[1]
        add, hand_out, revoke = re.findall(r"```\n(.*?)```", recipe, re.DOTALL)[:3]
        old = (folder / "shop.token").read_text()
        shell(add)
        wait_for(lambda: is_accepted((folder / "shop.token.new").read_text()))
        shell(hand_out)
        shell(revoke)
        wait_for(lambda: not is_accepted(old))
        assert_all_read("after")
        holder.stdin.close()
        self.assertEqual((holder.wait(TIMEOUT), waiter.wait(TIMEOUT), db.get("shop/lock")), (0, 0, None))


if __name__ == "__main__":
    unittest.main()
