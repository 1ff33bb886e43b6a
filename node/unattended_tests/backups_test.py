"""`backup DIR --keep N`, and the restore that an init container repeats."""
import concurrent.futures
import fcntl
import os
import pathlib
import shutil
import unittest

from unattended import CLIENT, HOUR, NODE, Case, await_members, until


class Backups(Case):
    def setUp(self):
        super().setUp()
        self.backups = self.dir / "backups"
        (self.node,) = self.cluster(1)

    def back_up(self, value, keep=9, *flags, status=0):
        self.client(self.node, "write", "k", value)
        done = self.client(self.node, "backup", self.backups, "--keep", keep, "--metrics-file", self.dir / "metrics",
                           *flags, status=status)
        return pathlib.Path(done.stdout.strip())

    def assert_files(self, *files):
        self.assertCountEqual(self.backups.iterdir(), files)

    def assert_counted(self, **counts):
        for state, count in counts.items():
            self.assertIn(f'tidemark_backup_files{{directory="{self.backups}",state="{state}"}} {count}\n',
                          (self.dir / "metrics").read_text())

    def restore(self, source, *flags, name="n1", status=0):
        return self.exits(status, NODE, "restore", source, "--data-dir", self.dir / name, "--id", name, "--if-empty", *flags)

    def replace_cluster(self, source=None):
        self.lose_volume(self.node)
        if source:
            self.restore(source)
        (self.node,) = self.cluster(1)

    def test_the_newest_stay_whatever_the_clock_said(self):
        first = self.back_up(1)
        from_the_future = first.rename(first.with_name(first.name.replace("tidemark-2", "tidemark-3")))
        os.utime(from_the_future, (2**32, 2**32))
        self.assert_files(self.back_up(2, 2), self.back_up(3, 2, "--fail-on-foreign"))
        self.assert_counted(good=2, foreign=0, damaged=0)

    def test_a_new_cluster_prunes_only_its_own_and_no_restore_guesses_between_them(self):
        good = [self.back_up(1), self.back_up(2)]
        self.replace_cluster()
        self.back_up(3, 1)
        last = self.back_up(4, 1, "--fail-on-foreign", status=5)
        self.assert_files(*good, last)
        self.assert_counted(good=1, foreign=2)
        for source in self.backups, self.backups / "missing.backup":
            refusal = self.restore(source, name="other", status=3).stderr
            self.assertIn(good[1].name, refusal)
            self.assertIn(last.name, refusal)

    def test_a_restored_cluster_keeps_the_backups_with_writes_that_it_lacks(self):
        _, restored, later = (self.back_up(value) for value in range(3))
        self.replace_cluster(restored)
        self.assert_files(later, self.back_up(4, 1))

    def test_damaged_and_other_files_neither_count_nor_go(self):
        good, damaged = self.back_up(1), self.back_up(2)
        damaged.write_bytes(damaged.read_bytes()[:-1])
        others = [self.backups / name for name in ("before-upgrade.backup", "notes.txt", "junk.backup")]
        shutil.copy(good, others[0])
        for file in *others[1:], self.backups / ".tidemark-draft-1":
            file.write_text("text " * 100)
        newest = self.back_up(3, 2)
        self.assert_files(good, damaged, *others, newest)
        self.assert_counted(good=2, foreign=0, damaged=2)
        newest.write_bytes(b"")
        self.assertIn(newest.name, self.restore(self.backups, name="other").stderr)
        self.assertEqual((self.dir / "other/other/restored").read_bytes(), good.read_bytes())

    def test_concurrent_runs_take_turns(self):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda value: self.back_up(value, 2), range(4)))
        self.assertEqual(len(os.listdir(self.backups)), 2)
        held = os.open(self.backups, os.O_RDONLY)
        self.addCleanup(os.close, held)
        fcntl.flock(held, fcntl.LOCK_EX)
        refusal = self.client(self.node, "--timeout-ms=100", "backup", self.backups, "--keep=1", status=1)
        self.assertIn("another backup still uses", refusal.stderr)

    def test_a_run_that_fails_prunes_nothing(self):
        files = [self.back_up(1), self.back_up(2)]
        for flag in "--keep=0", "--keep=-1", "--keep=all", "--keep", "--fail-on-foreign":
            self.client(self.node, "backup", self.backups, flag, status=2)
        self.assertIn("--keep N", self.client(self.node, "backup", self.backups, status=1).stderr)
        self.client(self.node, "backup", files[0], "--keep=1", status=1)
        without_room = "sh", "-c", 'ulimit -f 0 && exec "$@"', "sh"
        self.exits(1, *without_room, CLIENT, "--connect", self.node.client, "backup", self.backups, "--keep=1")
        self.assert_files(*files)

    def test_a_waiting_backup_is_replaced_only_by_one_that_contains_it(self):
        older, newer = self.back_up(1), self.back_up(2)
        for source, status in (older, 0), (older, 0), (self.backups, 0), (older, 3):
            self.restore(source, name="other", status=status)
        self.assertEqual((self.dir / "other/other/restored").read_bytes(), newer.read_bytes())

    def test_a_restore_that_is_left_on_rolls_nothing_back(self):
        self.back_up(1)
        self.back_up(2)
        self.lose_volume(self.node)
        nodes = self.nodes(3)

        def start_pod(node, seconds, *flags, source=self.backups):
            self.restore(source, until(seconds), name=node.name)
            self.serve(node, nodes, until(seconds), *flags)

        for node in nodes:
            start_pod(node, HOUR)
        await_members(*nodes)
        self.client(nodes[0], "cas", "k", 2, 3)
        nodes[1].kill()
        start_pod(nodes[1], HOUR, source=self.dir / "pruned")
        self.lose_volume(nodes[0])
        start_pod(nodes[0], HOUR)
        await_members(*nodes)
        self.assertEqual(self.client(nodes[0], "read", "k").stdout, "3\n")
        for node in nodes:
            self.lose_volume(node)
        (self.dir / "n1/n1").mkdir(parents=True)
        (self.dir / "n1/n1/restored.new").touch()
        for node in nodes:
            start_pod(node, -1, "--request-timeout-ms=700")
        self.assert_no_cluster(nodes[0])
        self.assertEqual(list(self.dir.glob("*/*/restored*")), [])


if __name__ == "__main__":
    unittest.main()
