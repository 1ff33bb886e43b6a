"""What `backup FILE` replaces, and what `restore`, `dump --export` and `check` make of files."""
import json
import os
import shutil
import threading
import unittest

from loopback import wait_for
from rig.programs import NODE, write_program
from unattended import Case, await_log


class Files(Case):
    def setUp(self):
        super().setUp()
        (self.node,) = self.cluster(1)
        self.file = self.dir / "saved.backup"

    def back_up(self, value, *flags, file=None, status=0):
        self.client(self.node, "write", "k", value)
        return self.client(self.node, *flags, "backup", file or self.file, status=status)

    def restore(self, source, name="n1", status=0):
        return self.exits(status, NODE, "restore", source, "--data-dir", self.dir / name, "--id", name)

    def replace_cluster(self, source=None):
        self.lose_volume(self.node)
        if source:
            self.restore(source)
        (self.node,) = self.cluster(1)

    def exported(self, file=None):
        lines = self.exits(0, NODE, "dump", file or self.file, "--export").stdout.splitlines()
        return {line["key"]: line for line in map(json.loads, lines)}


class Replacing(Files):
    def assert_kept(self, words, *flags, file=None):
        before = self.file.read_bytes()
        self.assertIn(words, self.back_up(99, *flags, file=file, status=1).stderr)
        self.assertEqual(self.file.read_bytes(), before)

    def assert_replaced(self, value, *flags):
        self.back_up(value, *flags)
        self.assertEqual(self.exported()["k"]["value"], value)

    def test_a_backup_of_another_cluster_stays_also_behind_a_link(self):
        self.assert_replaced(1)
        self.assert_replaced(2)
        self.replace_cluster()
        self.assert_kept("is a backup of another cluster")
        (self.dir / "link").symlink_to(self.file)
        self.assert_kept("is a backup of another cluster", file=self.dir / "link")

    def test_a_restored_cluster_replaces_its_source_but_no_later_backup(self):
        source = self.dir / "source.backup"
        self.back_up(1, file=source)
        self.back_up(2)
        self.replace_cluster(source)
        self.assert_kept("has writes that this cluster lacks")
        shutil.copy(source, self.file)
        self.assert_replaced(3)

    def test_a_cluster_whose_directory_was_rolled_back_replaces_no_later_backup(self):
        self.node.kill()
        shutil.copytree(self.dir / "n1", self.dir / "copy")
        self.serve(self.node, [self.node])
        for value in range(5):
            self.back_up(value)
        self.node.kill()
        self.serve(self.node, [self.node], volume="copy")
        self.assert_kept("has writes that this cluster lacks")

    def test_a_damaged_backup_is_replaced(self):
        self.back_up(1)
        self.replace_cluster()
        self.file.write_bytes(self.file.read_bytes()[:-1])
        self.assert_replaced(2)

    def test_only_a_backup_needs_the_nodes_program_to_be_replaced(self):
        for value, text in enumerate(["", "some text that is no backup"]):
            self.file.write_text(text)
            self.assert_replaced(value, "--node=/bin/false")
        self.assert_kept("cannot be checked", "--node=/bin/false")

    def test_a_file_that_the_node_cannot_read_is_not_taken_for_damaged(self):
        self.back_up(1)
        write_program(self.dir / "node.sh", '''#!/bin/sh\necho '{"text": "it has format 99"}'\nexit 3\n''')
        self.assert_kept("it has format 99", f"--node={self.dir}/node.sh")

    def test_a_named_pipe_is_written_and_not_read(self):
        pipe = self.dir / "pipe"
        os.mkfifo(pipe)
        reader = threading.Thread(target=lambda: self.file.write_bytes(pipe.read_bytes()), daemon=True)
        reader.start()
        self.back_up(1, file=pipe)
        reader.join()
        self.assertEqual(self.exported()["k"]["value"], 1)


class Restoring(Files):
    def test_a_key_that_has_expired_since_the_backup_comes_back_in_no_way(self):
        self.client(self.node, "write", "login", 1, "--ttl", "1h")
        lifetime_ms = 500

        def backup_has_the_code():
            nonlocal lifetime_ms
            lifetime_ms *= 2  # until the backup is quick enough for this machine
            self.node.ask(type="write", key="code", value=1, ttl_ms=lifetime_ms)
            self.back_up(1)
            return '"code"' in self.exits(0, NODE, "dump", self.file, "--keys").stdout

        wait_for(backup_has_the_code)
        wait_for(lambda: "code" not in self.exported(), "the code's expiry")
        self.assertIn("skipped 1 key that has expired", self.exits(0, NODE, "dump", self.file, "--export").stderr)
        self.assertLess(self.exported()["login"]["ttl_ms"], 3_600_000)
        self.replace_cluster(self.file)
        await_log(self.node, "so 1 of its 2 keys with a lifetime have expired")
        self.assertEqual([item["key"] for item in self.node.ask(type="scan")["items"]], ["k", "login"])

    def test_a_restore_runs_again_after_the_founder_was_killed_but_not_after_a_transfer_began(self):
        self.back_up(1)
        self.lose_volume(self.node)
        self.restore(self.file)
        draft = self.dir / "n1/n1/snapshot.receiving"
        draft.write_bytes(self.file.read_bytes()[:50])
        self.restore(self.file, status=3)
        draft.rename(draft.with_name("snapshot.taking"))
        self.restore(self.file)
        (self.node,) = self.cluster(1)
        self.assertEqual(self.node.ask(type="read", key="k")["value"], 1)

    def test_a_folder_with_the_name_of_a_nodes_file_is_only_a_stray_folder(self):
        self.node.kill()
        for name in "restored", "restored.new", "lock", "identity":
            (self.dir / "n1/backups" / name).mkdir(parents=True)
        (self.dir / "n1/identity").mkdir()
        self.assertIn("backups is not a node's directory", self.exits(0, NODE, "check", self.dir / "n1").stderr)

    def test_such_a_folder_prevents_no_bootstrap(self):
        self.lose_volume(self.node)
        (self.dir / "n1/backups/restored").mkdir(parents=True)
        (self.node,) = self.cluster(1)
        self.client(self.node, "write", "k", 1)


if __name__ == "__main__":
    unittest.main()
