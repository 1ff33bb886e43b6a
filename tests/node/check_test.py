"""`node check` fails exactly if a start fails, wherever a restore or an upgrade was interrupted."""
import collections
import json
import re
import shutil
import subprocess
import tarfile
import unittest

from loopback import TIMEOUT
from rig.programs import ENVIRONMENT, NODE, run
from unattended import Case

CHANGING_CALLS = "%file,flock,write,pwrite64,ftruncate,fallocate"


def attempt(*command, given=""):
    return subprocess.run([str(word) for word in command], input=given, capture_output=True, text=True, check=False,
                          env={**ENVIRONMENT, "ASAN_OPTIONS": "detect_leaks=0"}, timeout=TIMEOUT)


class Check(Case):
    def setUp(self):
        super().setUp()
        self.data = self.dir / "data"

    def make_backup(self):
        (node,) = self.cluster(1)
        self.client(node, "write", "k", 1)
        self.client(node, "backup", self.dir / "backup")
        node.kill()
        return self.dir / "backup"

    def start_on_stdin(self, data, name, names):
        init = {"src": "c1", "dest": name, "body": {"type": "init", "msg_id": 1, "node_id": name, "node_ids": names}}
        return attempt(NODE, "--data-dir", data, given=json.dumps(init) + "\n")

    def assert_check_agrees_with_starts(self, names):
        """Returns whether the nodes start. The starts get a copy, because they change it."""
        copy = self.dir / "copy"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(self.data, copy)
        statuses = {name: self.start_on_stdin(copy, name, names).returncode for name in names}
        checked = attempt(NODE, "check", self.data)
        self.assertEqual(checked.returncode, max(statuses.values()), checked)
        if checked.returncode != 0:
            self.assertNotRegex(checked.stderr, "delete it|rename it|needs it|does not belong")
        for name, status in statuses.items():
            self.assertEqual(attempt(NODE, "check", f"{self.data}/{name}/").returncode, status, name)
        return checked.returncode == 0

    def crash_points(self, *command, calls=CHANGING_CALLS):
        """Kills the command before each of its calls, and yields the files whenever they are in a new state."""
        if not shutil.which("strace"):
            self.skipTest("strace is not installed")
        before, trace = self.dir / "before", self.dir / "trace"
        shutil.copytree(self.data, before)
        traced = attempt("strace", "-o", trace, "-e", f"trace={calls}", *command)
        self.assertEqual(traced.returncode, 0, traced)
        counts, seen = collections.Counter(), set()
        for call, arguments in re.findall(r"^(\w+)\((.*)", trace.read_text(), re.MULTILINE):
            counts[call] += 1
            if re.search("stat|access|exec|readlink", call) or "O_RDONLY" in arguments:
                continue
            shutil.rmtree(self.data)
            shutil.copytree(before, self.data)
            killed = attempt("strace", "-o", trace, "-e", f"inject={call}:signal=KILL:when={counts[call]}", *command)
            self.assertNotEqual(killed.returncode, 0, call)
            files = tuple(sorted((str(path.relative_to(self.data)), path.is_file() and path.stat().st_size > 0)
                                 for path in self.data.rglob("*")))
            if files not in seen:
                seen.add(files)
                yield files

    def test_check_agrees_with_a_start_at_each_crash_point_of_a_restore(self):
        backup = self.make_backup()
        self.data.mkdir()
        started = set()
        for files in self.crash_points(NODE, "restore", backup, "--data-dir", self.data, "--id=n1"):
            with self.subTest(files):
                if any(path.is_file() for path in self.data.rglob("*")):
                    started.add(self.assert_check_agrees_with_starts(["n1"]))
                    (self.data / "n1/lock").unlink()  # a power failure can lose this file
                if any(path.is_file() for path in self.data.rglob("*")):
                    self.assert_check_agrees_with_starts(["n1"])
                else:  # nothing tells this from a mistyped path
                    self.assertIn("contains none", run(NODE, "check", self.data, status=3).stderr)
        self.assertEqual(started, {False, True})

    def test_check_agrees_with_a_start_at_each_crash_point_of_an_upgrade(self):
        with tarfile.open("testdata/released/2ea0cca/cluster.tar.xz") as archive:
            archive.extraction_filter = getattr(tarfile, "data_filter", None)
            archive.extractall(self.dir)
        started = set()
        for files in self.crash_points(NODE, "upgrade", self.data, calls="write,/^(mkdir|rename)(at2?)?$"):
            with self.subTest(files):
                started.add(self.assert_check_agrees_with_starts(["n1", "n2", "n3"]))
        self.assertEqual(started, {False, True})

    def test_check_fails_while_the_new_directory_of_an_upgrade_is_not_in_its_place(self):
        names = ["n1", "n2"]
        for name in names:
            self.assertEqual(self.start_on_stdin(self.data, name, names).returncode, 0)
            (self.data / f"{name}.format2").mkdir()
        draft = (self.data / "n2").rename(self.data / "n2.upgrading")
        self.assertFalse(self.assert_check_agrees_with_starts(names))
        self.assertIn("upgrade that is not finished", run(NODE, "check", draft, status=3).stderr)
        for file in draft.iterdir():
            file.unlink()
        self.assertFalse(self.assert_check_agrees_with_starts(names))

    def test_a_stray_file_with_the_name_of_a_nodes_file_hides_no_node(self):
        self.start_on_stdin(self.data, "n1", ["n1"])
        for name in "lock", "restored", "notes.upgrading":
            (self.data / name).write_text("the operator's own file")
        self.assertTrue(self.assert_check_agrees_with_starts(["n1"]))
        (self.data / "n1/identity").write_text("damaged")
        self.assertEqual(self.start_on_stdin(self.data, "n1", ["n1"]).returncode, 3)
        self.assertIn("n1/identity is damaged", run(NODE, "check", self.data, status=3).stderr)

    def test_check_fails_if_the_nodes_data_is_one_level_too_deep(self):
        self.start_on_stdin(self.data, "n1", ["n1", "n2"])
        run(NODE, "restore", self.make_backup(), "--data-dir", self.data / "n1", "--id=n1")
        self.assertFalse(self.assert_check_agrees_with_starts(["n1"]))


if __name__ == "__main__":
    unittest.main()
